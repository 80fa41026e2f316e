# retire-backups PROGRAM: removes the jobs, settings and secrets of all backups from this node, and then their PROGRAM.
set -eu
for settings in /etc/bricklayer/backups/*/backup.settings; do
  [ -f "$settings" ] || continue
  folder=${settings%/*}
  "$1" "${folder##*/}" remove </dev/null
done
# An interrupted installation can leave secrets without settings.
rm -rf -- /etc/bricklayer/backups
sync --file-system /etc/
# The program goes last, because it shows that something is left.
rm -f -- "$1"
