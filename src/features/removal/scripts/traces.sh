# What bricklayer leaves on a node. /etc/bricklayer and /var/lib/bricklayer can also have files of the administrator.
# shellcheck disable=SC2034 # the scripts use the variables
units=/etc/systemd/system
folders="/etc/bricklayer/secrets /etc/bricklayer /var/lib/bricklayer/backups /var/lib/bricklayer /run/bricklayer-backup
$units/glusterd.service.d $units/pacemaker.service.d $units/sbd.service.d"

# own_files DEVICES: prints bricklayer's files and folders. DEVICES has the names of the fence devices.
own_files() {
  tls_links
  # The secrets in the `files` of services come first, because their records are among the owned files.
  grep -shx '/[-A-Za-z0-9_+@=:./]*' /var/lib/bricklayer/secret-files/* | while read -r path; do
    if [ -f "$path" ]; then printf '%s\n' "$path"; fi
  done
  owned_files
  for device in $1; do
    for path in /etc/bricklayer/secrets/"$device".*; do if [ -e "$path" ]; then printf '%s\n' "$path"; fi; done
  done
  if grep -qsx '# bricklayer: hold' /usr/sbin/policy-rc.d; then echo /usr/sbin/policy-rc.d; fi
}

# immutable_directories PATH...: prints the mount points that are immutable and empty. Pacemaker keeps its last hundred
# configurations, which also have the mounts that the spec has lost.
immutable_directories() {
  {
    printf '%s\n' "$@"
    cat /var/lib/pacemaker/cib/cib*.xml /var/lib/pacemaker/cib/cib*.raw 2>/dev/null |
      sed -n 's/.* name="directory" value="\([^"]*\)".*/\1/p'
  } | sort -u | while read -r path; do
    # The table of mounts answers also while a volume hangs.
    if grep -qF " $path " /proc/mounts || [ -L "$path" ] || [ ! -d "$path" ]; then continue; fi
    flags=$(lsattr -d -- "$path" 2>/dev/null) || continue
    case ${flags%% *} in *i*) is_empty "$path" && printf '%s\n' "$path" ;; esac || :
  done
}

is_empty() { [ -d "$1" ] && [ ! -L "$1" ] && [ -z "$(find "$1" -mindepth 1 -print -quit)" ]; }

