//! Tests the rules for backups.
