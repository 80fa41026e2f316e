"""The backups of the files on a volume."""
