# drill ACTION [SECONDS [SERVICE]]: the parts of a drill that do not depend on the service.
set -eu
folder=/var/lib/bricklayer/drill unit=bricklayer-drill.service table='inet bricklayer-drill'

# The kernel deletes the elements of the sets at their timeout, so the link returns without any process. Only GlusterFS
# is cut off, because Corosync and SSH may use the same network.
cut_storage() {
  ports=$(ss -Hltnp | awk '/"glusterfsd"/ { sub(/.*:/, "", $4); if (!seen[$4]++) printf ", %s", $4 }')
  [ -n "$ports" ] || { echo 'no brick listens on this node' >&2 && exit 1; }
  nft -f - <<RULES
table $table
delete table $table
table $table {
  set own { type inet_service; timeout $1s; elements = { 24007$ports }; }
  set remote { type inet_service; timeout $1s; elements = { 24007 }; }
  chain input {
    type filter hook input priority -20;
    iif != lo tcp dport @own drop
    iif != lo tcp sport @remote drop
  }
  chain output {
    type filter hook output priority -20;
    oif != lo tcp sport @own drop
    oif != lo tcp dport @remote drop
  }
}
RULES
}

case $1 in
  extend)
    mkdir -p -- "$folder"
    chmod 700 -- "$folder"
    echo "$3" | put "$folder/service" 0600
    echo "$(($(date +%s) + $2))" | put "$folder/until" 0600
    ;;
  kill-corosync) systemctl kill --signal=KILL corosync.service ;;
  cut-storage) cut_storage "$2" ;;
  stop)
    if nft "list table $table" >/dev/null 2>&1; then nft "delete table $table"; fi
    if [ -e "/etc/systemd/system/$unit" ]; then
      systemctl disable --quiet --now "$unit"
      systemctl reset-failed "$unit" 2>/dev/null || :
      rm -f -- "/etc/systemd/system/$unit"
      systemctl daemon-reload
    fi
    ;;
  end) rm -rf --one-file-system -- "$folder" ;;
esac
