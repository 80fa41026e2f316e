# What bricklayer leaves on a node. /etc/bricklayer and /var/lib/bricklayer can also have files of the administrator.
# shellcheck disable=SC2034 # the scripts use the variables
units=/etc/systemd/system
folders="/etc/bricklayer/secrets /etc/bricklayer /var/lib/bricklayer/backups /var/lib/bricklayer /run/bricklayer-backup
$units/glusterd.service.d $units/pacemaker.service.d $units/sbd.service.d"

# own_files DEVICES: prints bricklayer's files and folders. DEVICES has the names of the fence devices.
own_files() {
  tls_files
  for device in $1; do set -- "$@" /etc/bricklayer/secrets/"$device".*; done
  shift
  for unit in drill.service join.service supervisor.service 'lockstep-*' 'backup-*' 'repository-*' 'verify-*' \
    samba.service nfs.service 'container-*' 'mariadb-*' 'notify.*'; do
    # shellcheck disable=SC2086 # a pattern
    set -- "$@" "$units"/*.wants/bricklayer-$unit "$units"/bricklayer-$unit
  done
  if grep -qsx '# bricklayer: hold' /usr/sbin/policy-rc.d; then set -- "$@" /usr/sbin/policy-rc.d; fi
  for path in "$@" "$units/glusterd.service.d/bricklayer.conf" /etc/needrestart/conf.d/bricklayer.conf \
    "$units/pacemaker.service.d/bricklayer.conf" "$units/sbd.service.d/bricklayer.conf" /etc/apt/apt.conf.d/60bricklayer \
    /etc/apt/apt.conf.d/61bricklayer /etc/bricklayer/checks.json /etc/bricklayer/samba /etc/bricklayer/nfs \
    /etc/bricklayer/containers /etc/bricklayer/mariadb /etc/bricklayer/notify /var/lib/bricklayer/notify \
    /etc/bricklayer/postgresql /etc/bricklayer/backups /usr/lib/ocf/resource.d/bricklayer /usr/local/lib/bricklayer \
    /var/lib/bricklayer/drill /var/lib/bricklayer/lockstep /var/lib/bricklayer/update /var/lib/bricklayer/upgrade \
    /var/lib/bricklayer/verify /run/bricklayer/* /run/bricklayer-lockstep-*.version /run/bricklayer-fence-checks; do
    case $path in /run/bricklayer/lease* | /run/bricklayer/lock | /run/bricklayer/step) continue ;; esac
    if [ -e "$path" ] || [ -L "$path" ]; then printf '%s\n' "$path"; fi
  done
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

