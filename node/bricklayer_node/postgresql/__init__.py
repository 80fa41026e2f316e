"""The backups of PostgreSQL, with pgBackRest."""
