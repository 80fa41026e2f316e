#!/bin/sh
# bricklayer: the resource agent ocf:bricklayer:directory (docs/programs.md).
set -fu
directory=${OCF_RESKEY_directory-} mount=${OCF_RESKEY_mount-} owner=${OCF_RESKEY_owner-} mode=${OCF_RESKEY_mode-}
state=/run/bricklayer/directory-${OCF_RESOURCE_INSTANCE-}

parameter() {
  printf '<parameter name="%s" required="1"><longdesc lang="en">%s</longdesc>' "$1" "$2"
  printf '<shortdesc lang="en">%s</shortdesc><content type="string"/></parameter>\n' "$1"
}

metadata() {
  cat <<XML
<?xml version="1.0"?>
<resource-agent name="directory" version="1.0">
  <version>1.1</version>
  <longdesc lang="en">Creates a directory on a volume, and sets its owner and mode.</longdesc>
  <shortdesc lang="en">Creates a directory</shortdesc>
  <parameters>
    $(parameter directory 'The path of the directory.')
    $(parameter mount 'The mount point at or above it.')
    $(parameter owner 'The user and the group, as for chown.')
    $(parameter mode 'Four octal digits.')
  </parameters>
  <actions>
    <action name="start" timeout="60s"/>
    <action name="stop" timeout="60s"/>
    <action name="monitor" timeout="60s" interval="60s" depth="0"/>
    <action name="validate-all" timeout="20s"/>
    <action name="meta-data" timeout="5s"/>
  </actions>
</resource-agent>
XML
}

fail() {
  printf 'ocf-exit-reason:%s\n' "$1" >&2
  exit 1
}

must() { error=$("$@" 2>&1) || fail "$directory: $error"; }

# The service's user can replace a directory with a link. Root must never follow it, and give away its target.
enter() {
  expected=$PWD/$1
  [ -e "./$1" ] || [ -L "./$1" ] || must mkdir -m 0755 "./$1"
  { cd -P "./$1" && [ "$PWD" = "$expected" ]; } || fail "$expected is a file or a symbolic link"
}

start() {
  { cd -P "$mount" && mountpoint -q "$PWD"; } || fail "nothing is mounted on $mount"
  for name in $(printf %s "${directory#"$mount"}" | tr / ' '); do enter "$name"; done
  must chown -- "$owner" .
  # Only a fifth digit lets chmod clear the bit setgid of a directory.
  must chmod -- "0$mode" .
  must mkdir -p "${state%/*}"
  must touch "$state"
}

case ${1-} in
  meta-data) metadata ;;
  validate-all) ;;
  start) start ;;
  stop) rm -f "$state" ;;
  monitor) [ -e "$state" ] || exit 7 ;;
  *) exit 3 ;;
esac
