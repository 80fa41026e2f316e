# rotate-authkey make|install|load: creates the next key, makes it the key for the next start, or makes all members use it.
set -eu
key=/etc/corosync/authkey
case $1 in
  make) [ -e "$key.next" ] || head -c 256 /dev/urandom | put "$key.next" 0400 ;;
  install) put "$key" 0400 <"$key.next" ;;
  load)
    if systemctl is-active --quiet corosync.service; then corosync-cfgtool -R; fi
    rm -f -- "$key.next"
    sync -- "${key%/*}"
    ;;
esac
