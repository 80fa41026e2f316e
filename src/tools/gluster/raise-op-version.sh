# raise-op-version VERSION: raises the op-version of the pool, and leaves the graphs of clients as they were.
#
# glusterd writes the new volfiles without `client-io-threads` (`skip-CLIOT` in its source). The next change of any option
# would add that translator again, and so switch the graph under a running database.
set -eu
cd /var/lib/glusterd/vols
graphs=$(grep -ls 'type performance/io-threads' -- */trusted-*.tcp-fuse.vol) || :
gluster --mode=script volume set all cluster.op-version "$1"
for graph in $graphs; do
  tries=0
  # Any query can hold the lock of the volume for a moment.
  until gluster --mode=script volume set "${graph%%/*}" performance.client-io-threads on; do
    tries=$((tries + 1))
    [ "$tries" -lt 20 ]
    sleep 1
  done
done
