# switch-tls on|off VOLUME...: turns TLS for management traffic on or off, and restarts all processes of GlusterFS. They
# read that setting and the TLS options of the volumes only when they start.
# shellcheck disable=SC2154 # see files.sh
set -eu
mode=$1
shift
mounted=$(awk '$3 == "fuse.glusterfs" { print $2; exit }' /proc/mounts)
if [ -n "$mounted" ]; then
  echo "a volume is still mounted on $mounted" >&2
  exit 75
fi

has_options() {
  for volume; do [ "$(volume_mode "$volume")" = "$mode" ] || return; done
}

# The daemons for self-heal, quota and bitrot, and the healer of lockstep. Their parents start them again.
end_helpers() {
  for process in /proc/[0-9]*; do
    { read -r comm <"$process/comm"; } 2>/dev/null || continue
    if [ "$comm" = glusterfs ] && grep -qszE '^(gluster/|shd/|--process-name=lockstep-healer$)' "$process/cmdline"; then
      kill -s KILL "${process#/proc/}" || :
    fi
  done
}

# A client that finds a brick missing writes without it, which costs a heal.
are_bricks_online() {
  for volume; do
    bricks=$(sed -n 's/^count=//p' "/var/lib/glusterd/vols/$volume/info")
    online=$(timeout 5 gluster --mode=script volume status "$volume" detail 2>/dev/null | grep -c '^Online *: Y') || :
    [ "$online" = "$bricks" ] || return
  done
}

must_run=false
if [ -e "$switch_file" ] || systemctl is-active --quiet glusterd.service; then must_run=true; fi
systemctl stop glusterd.service
end_bricks
if [ "$mode" = on ]; then
  mkdir -p -- "${secure_access%/*}"
  echo '# bricklayer: GlusterFS uses TLS for management traffic while this file exists' | put "$secure_access" 0644
else
  rm -f -- "$secure_access"
  sync --file-system "${secure_access%/*}"
fi
end_helpers
$must_run || exit 0

# A node that was away learns the options from its peers only now, so its bricks have to restart once more.
is_last_restart=false
if has_options "$@"; then is_last_restart=true; fi
# The unit of Debian allows only six starts in an hour.
systemctl reset-failed glusterd.service 2>/dev/null || :
systemctl start glusterd.service
deadline=$(($(date +%s) + 20))
until { has_options "$@" && are_bricks_online "$@"; } || [ "$(date +%s)" -ge "$deadline" ]; do sleep 0.2; done
if $is_last_restart && [ -e "$switch_file" ]; then echo restarted >"$switch_file"; fi
