"""The backups of MariaDB: streams of mariadb-backup, and binary logs, in a repository of restic."""
