# query-op-version: prints the op-version of this node's glusterd, and the volumes that have the option `nfs.disable`.
set -eu
[ -e /var/lib/glusterd/glusterd.info ] || exit 0
cd /var/lib/glusterd
sed -n 's/^operating-version=/op-version\t/p' glusterd.info
for info in vols/*/info; do
  if [ -e "$info" ]; then awk '$0 == "nfs.disable=on" { split(FILENAME, it, "/"); print "nfs\t" it[2] }' "$info"; fi
done
