"""Checks the NFS server of a service (docs/nfs.md)."""
