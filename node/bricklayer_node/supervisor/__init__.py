"""Restarts programs that hang, and protects daemons from the OOM killer."""
