# query-store: prints the host names in the files of glusterd.
set -eu
row() { printf '%s\t%s\t%s\t%s\n' "$@"; }
[ -e /var/lib/glusterd/glusterd.info ] || exit 0
cd /var/lib/glusterd
own=$(sed -n 's/^UUID=//p' glusterd.info)
row own "$own" - -
for snapshot in snaps/*; do
  if [ -d "$snapshot" ]; then row unmovable - - "the pool has the snapshot ${snapshot#*/}"; fi
done
if [ -d before-readdress ]; then
  row unfinished - - -
  cd before-readdress
fi
for peer in peers/*; do
  [ -e "$peer" ] || continue
  awk -F = '$1 == "uuid" { uuid = $2 } $1 ~ /^hostname/ { print "peer\t" uuid "\t" $2 "\t-" }' "$peer"
done
for folder in vols/*; do
  [ -e "$folder" ] || continue
  volume=${folder#*/}
  bricks=$(sed -n 's/^brick-[0-9]*=//p' "$folder/info")
  for brick in $bricks; do
    awk -F = -v volume="$volume" '
      { value[$1] = substr($0, length($1) + 2) }
      END { print "brick\t" value["uuid"] "\t" value["hostname"] "\t" volume ":" value["path"] }
    ' <"$folder/bricks/$brick"
  done
  if grep -Eq '^(slave|secondary)[0-9]+=' "$folder/info"; then row unmovable - - "volume $volume has geo-replication"; fi
  if grep -q '^ta-brick-' "$folder/info"; then row unmovable - - "volume $volume has a thin arbiter"; fi
  if grep -Eqsx 'decommissioned=1|rebalance_status=1' "$folder"/bricks/* "$folder/node_state.info"; then
    row unmovable - - "volume $volume is moving files between its bricks"
  fi
done
