#!/bin/sh
# bricklayer: the resource agent ocf:bricklayer:mounted (docs/dependencies.md).
#
# It never touches the mount, which stalls while a brick does not answer.

metadata() {
  cat <<'XML'
<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="mounted" version="1.0">
  <version>1.1</version>
  <longdesc lang="en">Reports in a node attribute whether systemd has mounted a GlusterFS volume.</longdesc>
  <shortdesc lang="en">Monitors a mount</shortdesc>
  <parameters>
    <parameter name="path" required="1">
      <longdesc lang="en">The mount point.</longdesc>
      <shortdesc lang="en">mount point</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="name" required="1">
      <longdesc lang="en">The attribute: 1 if it is mounted, 0 if not, and -1 if its client has ended.</longdesc>
      <shortdesc lang="en">node attribute</shortdesc>
      <content type="string"/>
    </parameter>
  </parameters>
  <actions>
    <action name="start" timeout="60s"/>
    <action name="stop" timeout="60s"/>
    <action name="monitor" timeout="60s" interval="5s" depth="0"/>
    <action name="validate-all" timeout="20s"/>
    <action name="meta-data" timeout="5s"/>
  </actions>
</resource-agent>
XML
}

path=${OCF_RESKEY_path-}
name=${OCF_RESKEY_name-}
started=/run/bricklayer-$name

has_client() {
  grep -lsx glusterfs /proc/[0-9]*/comm | sed 's/comm$/cmdline/' | xargs grep -qszxF -e "$path" /dev/null
}

report() {
  if ! findmnt --list --noheadings --types fuse.glusterfs --output TARGET | grep -qxF -e "$path"; then
    value=0
    # A mount fails at boot if the other nodes are still off, and systemd does not retry it.
    unit=$(systemd-escape --path --suffix=mount -- "$path")
    if systemctl is-failed --quiet -- "$unit"; then systemctl start --no-block -- "$unit"; fi
  elif has_client; then
    value=1
  else
    value=-1
  fi
  # The next monitor repeats an update that has failed.
  attrd_updater --name "$name" --update="$value" || true
}

case ${1-} in
  meta-data) metadata ;;
  validate-all) ;;
  start) touch "$started" && report ;;
  monitor) if [ -e "$started" ]; then report; else exit 7; fi ;;
  stop)
    attrd_updater --name "$name" --delete
    rm -f "$started"
    ;;
  *) exit 3 ;;
esac
