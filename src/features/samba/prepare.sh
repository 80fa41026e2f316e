#!/bin/sh
# bricklayer: gives Samba its identity, its users and the directories of its shares, before each start and reload.
set -eu
folder=/etc/bricklayer/samba private=/run/bricklayer-samba/private
export SMB_CONF_PATH="$folder/smb.conf"

# `apply` may not have written the password yet. That must not stop a failover for the other users.
add_user() {
  [ -e "$folder/passwords/$1" ] || return 0
  password=$(tr -d '\r' <"$folder/passwords/$1")
  printf '%s\n' "$password" "$password" |
    pdbedit --backend="smbpasswd:$private/new" --create --password-from-stdin --user="$1" >/dev/null
}

# A directory that has files or another owner keeps its permissions.
make_directory() {
  mkdir -p -- "$1"
  find "$1" -maxdepth 0 -type d -empty -uid 0 -gid 0 -exec chmod 2770 {} \; -exec chgrp -- "$2" {} \;
}

mkdir -p /run/samba
install -d -m 700 "$private"
install -m 600 /dev/null "$private/new"
while read -r kind name group; do
  case $kind in
    sid) net setlocalsid "$name" ;;
    user) add_user "$name" ;;
    directory) make_directory "$name" "$group" ;;
  esac
done <"$folder/objects"
mv -f "$private/new" "$private/smbpasswd"
