"""Talks to the bricks of GlusterFS, and reads what they store."""
