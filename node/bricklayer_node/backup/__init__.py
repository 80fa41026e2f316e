"""Runs pgBackRest or restic for a backup. These programs can also read its repository by themselves."""
