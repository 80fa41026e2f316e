# query-expiry NAME HOURS DAILY WEEKLY MONTHLY VERIFIES: prints what the next backup would keep with this retention.
# Standard input has `retention.py`, because the node may still have the program of an earlier release.
if [ -e "/var/lib/bricklayer/backups/$1/catalog" ]; then exec /usr/bin/python3 -IS - "$@"; fi
