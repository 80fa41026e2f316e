# remove_notifier: ends the notifications of this node, and deletes their secrets.
remove_notifier() {
  systemctl stop 'bricklayer-notify.*'
  rm -rf -- /etc/systemd/system/*.wants/bricklayer-notify.* /etc/systemd/system/bricklayer-notify.* \
    /usr/local/lib/bricklayer/notify* /var/lib/bricklayer/notify /run/bricklayer/notify /etc/bricklayer/notify/*.*
  # The folder goes last, because it shows that something is left.
  rm -rf -- /etc/bricklayer/notify
}

