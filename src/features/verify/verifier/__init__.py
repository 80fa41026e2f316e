"""bricklayer: compares and repairs the replicas of a volume (docs/verify.md)."""
