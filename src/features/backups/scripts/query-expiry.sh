# query-expiry NAME HOURS DAILY WEEKLY MONTHLY VERIFIES: prints what the next backup would keep with this retention.
set -eu
catalog=/var/lib/bricklayer/backups/$1/catalog
shift
if [ -e "$catalog" ]; then classify "$@" "$(date +%s)" <"$catalog"; fi
