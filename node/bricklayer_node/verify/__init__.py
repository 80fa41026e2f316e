"""Compares and repairs the replicas of a volume (docs/verify.md)."""
