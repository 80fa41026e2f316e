# The files for TLS on a node. Several scripts share this part.
# shellcheck disable=SC2034 # the scripts use the variables
tls_folder=/etc/bricklayer/tls
secure_access=/var/lib/glusterd/secure-access
switch_file=/run/bricklayer/tls-switch

# links: prints each path at which GlusterFS may look for a file, and bricklayer's file for it. The folder is chosen when
# GlusterFS is built.
links() {
  for place in /etc/ssl /usr/lib/ssl; do
    [ -d "$place" ] || continue
    echo "$place/glusterfs.pem $tls_folder/glusterfs.pem"
    echo "$place/glusterfs.key $tls_folder/glusterfs.pem"
    echo "$place/glusterfs.ca $tls_folder/ca.pem"
  done
}

# tls_links: prints what bricklayer has created in the folders of other programs.
tls_links() {
  [ -d "$tls_folder" ] || return 0
  links | while read -r link target; do
    if [ "$(readlink -- "$link")" = "$target" ]; then echo "$link"; fi
  done
  if grep -qs '^# bricklayer:' "$secure_access"; then echo "$secure_access"; fi
}

# volume_mode VOLUME: prints on, off or mixed, by the options that glusterd has stored on this node.
volume_mode() {
  case $(grep -Eci '^(client|server)\.ssl=(on|yes|true|enable|1)$' "/var/lib/glusterd/vols/$1/info") in
    0) echo off ;;
    2) echo on ;;
    *) echo mixed ;;
  esac
}

