# shellcheck disable=SC2154,SC2034 # see settings.sh

# pgBackRest supports SFTP only since version 2.46, so sshfs mounts a repository on an SSH host.
mount_unit=bricklayer-repository-$name.service
mount_point=$run.repository
location=$base$below
if [ "$type" = ssh ]; then location=$mount_point$below; fi
units=/etc/systemd/system

# The first line of a secret, without the spaces around it, which both programs ignore in their files.
secret() { sed -n '1{s/^[[:space:]]*//;s/[[:space:]]*$//;p}' "$folder/secrets/$1"; }

# Copies the certificate authority, and prints the path. Each has its own, so that a wrong one replaces none in use.
live_authority() {
  copy=$live/ca-$(sha256sum <"$folder/ca.pem" | cut -c 1-16).pem
  (put "$copy" 0644 <"$folder/ca.pem")
  echo "$copy"
}

# ssh_config KEY KNOWN_HOSTS
ssh_config() {
  cat <<CONFIG
HostName $host
Port $host_port
User $user
IdentityFile $1
IdentitiesOnly yes
UserKnownHostsFile $2
HostKeyAlias repository
StrictHostKeyChecking yes
UpdateHostKeys no
BatchMode yes
ConnectTimeout 5
ServerAliveInterval 5
ServerAliveCountMax 3
CONFIG
}

mount_repository() {
  access=allow_other,default_permissions,umask=077,uid=$(id -u "$owner"),gid=$(id -g "$owner")
  mkdir -p -- "$mount_point"
  exec sshfs -f -F "$live/ssh_config" -o "$access,reconnect,dir_cache=no" "repository:$(cat "$live/base")" "$mount_point"
}

is_repository_mounted() { findmnt -n -M "$mount_point" >/dev/null; }

# Tries the login before it replaces a mount that may work.
configure_ssh() {
  printf 'repository %s\n' "$host_key" >"$run/known_hosts"
  # OpenSSH rejects a key with carriage returns, or without a line break at its end.
  { tr -d '\r' <"$folder/secrets/ssh-key" && echo; } | (put "$run/ssh-key" 0600)
  ssh_config "$run/ssh-key" "$run/known_hosts" >"$run/ssh_config"
  if ! said=$(echo "cd \"$base\"" | sftp -F "$run/ssh_config" -b - repository 2>&1); then
    said=$(printf '%s\n' "$said" | tr -d '\r' | grep -v '^sftp>\|^Connection closed' | tail -n 1)
    fail "cannot open $base on $host as $user: $said"
  fi
  (put "$live/ssh-key" 0600 <"$run/ssh-key")
  echo "$base" | (put "$live/base" 0644)
  (put "$live/known_hosts" 0644 <"$run/known_hosts")
  ssh_config "$live/ssh-key" "$live/known_hosts" | (put "$live/ssh_config" 0644)
  rm -f -- "$run/ssh-key"
  (put "$units/$mount_unit" 0644) <<UNIT
# bricklayer: backup $name
[Unit]
Description=Repository of backup $name
Wants=network-online.target
After=network-online.target
Before=pacemaker.service
StartLimitIntervalSec=0

[Service]
ExecStart=$self $name mount
ExecStopPost=-/bin/umount --lazy --no-canonicalize $mount_point
Restart=always
RestartSec=5

[Install]
WantedBy=multi-user.target
UNIT
  systemctl enable --quiet "$mount_unit"
  systemctl restart "$mount_unit"
  for _ in $(seq 100); do
    if is_repository_mounted; then return; fi
    sleep 0.2
  done
  fail "sshfs cannot mount $base of $host; see \`journalctl --unit $mount_unit\` on this node"
}

configure_timer() {
  (put "$units/$timer.service" 0644) <<UNIT
# bricklayer: backup $name
[Unit]
Description=Backup $name, if it is due

[Service]
Type=oneshot
ExecStart=$self $name tick
SyslogLevel=notice
LogLevelMax=notice
UNIT
  (put "$units/$timer.timer" 0644) <<UNIT
# bricklayer: backup $name
[Unit]
Description=Check every minute whether backup $name is due

[Timer]
OnActiveSec=1min
OnUnitInactiveSec=1min
AccuracySec=5s

[Install]
WantedBy=timers.target
UNIT
  systemctl enable --quiet --now "$timer.timer"
}

remove_mount() {
  if [ -e "$units/$mount_unit" ]; then systemctl disable --quiet --now "$mount_unit"; fi
  rm -f -- "$units/$mount_unit" "$live/ssh-key" "$live/ssh_config" "$live/known_hosts" "$live/base"
}

configure() {
  mkdir -p -- "$live" "$state" "$run"
  make_scratch
  rm -f -- "$state/checksums"
  if [ "$type" = ssh ]; then configure_ssh; fi
  # A wrong password or key must not replace one that works.
  "${kind}_config" | (put "$config.new" 0640 "root:$owner")
  if ! "$self" "$name" catalog "$config.new" >"$run/catalog"; then
    rm -f -- "$config.new"
    exit 1
  fi
  mv -f -- "$config.new" "$config"
  sync -- "$live"
  if [ "$type" != ssh ]; then remove_mount; fi
  "${kind}_connected"
  is_known || record "$surplus" "$(now)"
  save_catalog "$(cat "$run/catalog")"
  read_last_backup
  if is_live; then rm -f -- "$state/verified"; fi
  configure_timer
  checksums | (put "$state/checksums" 0600)
}

# Covers everything that `configure` reads and writes.
checksums() {
  find "$self" "$folder" "$units/$timer.service" "$units/$timer.timer" "$units/$mount_unit" -type f 2>/dev/null |
    sort | xargs sha256sum
}

is_configured() {
  [ -e "$state/checksums" ] && [ "$(checksums)" = "$(cat "$state/checksums")" ] &&
    systemctl is-active --quiet "$timer.timer" && [ -L "$units/timers.target.wants/$timer.timer" ] &&
    { [ "$type" != ssh ] || [ -L "$units/multi-user.target.wants/$mount_unit" ]; }
}

# Removes everything of this backup from the node. It never touches the repository.
remove() {
  if is_mounted; then need_whole; fi
  stop_jobs
  stop_helpers
  start_programs
  if [ "$kind" = database ] && is_mounted; then rm -rf -- "$pushed"; fi
  rm -f -- "${run%/*}/$volume:lock"
  if [ -e "$units/$timer.timer" ]; then systemctl disable --quiet --now "$timer.timer"; fi
  clean_scratch
  remove_mount
  rm -f -- "$units/$timer.service" "$units/$timer.timer"
  systemctl daemon-reload
  if [ -d "$mount_point" ]; then rmdir -- "$mount_point"; fi
  # A repository can be below this folder.
  rm -rf -- "$scratch/cache" "$scratch/verify" "$scratch/work" "$scratch/binlog"
  if [ -d "$scratch" ]; then rmdir --ignore-fail-on-non-empty -- "$scratch"; fi
  # The settings go last, because they show that something is left.
  rm -rf -- "$state" "$run" "$live" "$folder/secrets"
  rm -rf -- "$folder"
}

create_repository() {
  mkdir -p -- "$run"
  # On NFS, root often has no rights.
  if [ "$type" = directory ] && ! setpriv --reuid "$owner" --regid "$owner" --init-groups mkdir -p -- "$location"; then
    mkdir -p -- "$location"
    chown -- "$owner:" "$location"
  fi 2>/dev/null
  "${kind}_create"
  refresh_catalog
  systemctl start --no-block "$timer.service"
}
