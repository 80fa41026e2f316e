#!/bin/sh
# bricklayer: backup NAME COMMAND [ARGUMENT]...
#
# Runs pgBackRest or restic for the backup NAME. It is installed on the nodes, so that backups do not depend on
# bricklayer. These programs can read the repository by themselves.
# shellcheck disable=SC2034,SC2154 # the parts of the script share variables, and `eval` sets some
set -eu
LC_ALL=C
export LC_ALL
umask 022
cd /

self=/usr/local/lib/bricklayer/backup
name=$1 command=$2
shift 2
folder=/etc/bricklayer/backups/$name
state=/var/lib/bricklayer/backups/$name
# The user postgres needs this folder, and cannot enter /run/bricklayer.
run=/run/bricklayer-backup/$name
timer=bricklayer-backup-$name
tab=$(printf '\t')

fail() {
  printf '%s\n' "$*" >&2
  exit 1
}

if [ ! -f "$folder/backup.settings" ]; then
  echo "backup $name is not installed" >&2
  exit 127
fi
keys='kind root volume data port server server_config period offset delay verify_period verify_offset scratch nodes'
keys="$keys keep_days keep_hours keep_daily keep_weekly keep_monthly before stop has_database"
keys="$keys type base below host host_port user host_key bucket region scheme uri_style"
for key in $keys; do eval "$key=''"; done
# With `IFS='='`, a value would lose the `=` at its end, as in a host key.
while IFS= read -r entry; do
  for key in $keys; do
    if [ "$key" = "${entry%%=*}" ]; then eval "$key=\${entry#*=}"; fi
  done
done <"$folder/backup.settings"

# The programs read only these files, which `configure` replaces after it has tried the new ones.
live=$folder/live
case $kind in
  database) config=$live/pgbackrest.conf owner=postgres ;;
  files | mariadb) config=$live/restic.env owner=root ;;
  *) fail "backup $name has the unknown kind '$kind'" ;;
esac
scratch=$scratch/bricklayer/$name
staging=$root/.bricklayer-restore

now() { date +%s; }
as_postgres() { setpriv --reuid postgres --regid postgres --init-groups -- "$@"; }
# Does not access the volume, which could hang.
is_mounted() { has_service_files -M "$root"; }
need_mount() { is_mounted || fail "volume $volume is not mounted on this node"; }

# restic would create these folders so that only root can enter them.
make_scratch() { install -d -m 0755 -- "${scratch%/*}" "$scratch"; }

# record FILE TEXT: replaces a file of this node's state. A power cut can have emptied a file of an earlier release, so
# readers treat an empty file as a missing one.
record() { printf '%s\n' "$2" | (put "$1" 0644); }

# step TEXT: reports what a job does now.
step() {
  : >"$run/log"
  record "$run/step" "$1"
}

# need_space FOLDER BYTES: fails unless BYTES fit into FOLDER, with a tenth and 128 MiB to spare.
need_space() {
  needed=$((($2 + $2 / 10) / 1048576 + 128))
  free=$(df -m --output=avail -- "$1" | tail -n 1)
  if [ "$free" -lt "$needed" ]; then fail "the restore needs $needed MiB in $1, but only $((free)) MiB are free"; fi
}

# Prints the names of all backups of the same data on this node, including this one.
peers() { grep -lxF "root=$root" "${folder%/*}"/*/backup.settings | sed 's|/backup.settings$||; s|.*/||'; }
