# shellcheck shell=bash
# Runs real servers for backups on the admin host: an sshd with only SFTP, and the S3 server of SeaweedFS. Their data
# survives a restart, and the loss of all nodes.

readonly SFTP_PORT=2222 S3_PORT=8443

lab_repository() {
  local dir=$LAB_DIR/repository/${1-}
  need_lab
  case ${1-}:${2-} in
    ssh: | s3:)
      mkdir -p "$dir/data"
      "repository_$1" "$dir" "${SUBNET[management]}.1"
      ;;
    ssh:off) repository_disconnect && admin_daemon_stop "$dir" ;;
    s3:off) admin_daemon_stop "$dir" ;;
    *) die "usage: lab repository ssh|s3 [off]" ;;
  esac
}

# The sessions of sshd outlive it.
repository_disconnect() {
  local sessions
  sessions=$(nsenter --net="/run/netns/$(admin_ns)" -- ss -Hatnp "sport = $SFTP_PORT" | grep -oP 'pid=\K\d+') || :
  end_processes "$sessions"
}

repository_ssh() {
  local dir=$1 address=$2
  [[ -e $dir/key ]] || ssh-keygen -q -t ed25519 -N '' -C backup -f "$dir/key"
  cat >"$dir/sshd_config" <<CONFIG
ListenAddress $address:$SFTP_PORT
HostKey "$LAB_DIR/ssh/host_admin"
AuthorizedKeysFile "$dir/key.pub"
PidFile "$dir/pid"
StrictModes no
UsePAM no
PasswordAuthentication no
Subsystem sftp internal-sftp
ForceCommand internal-sftp
CONFIG
  # In its own namespace, a test can mount a small disk for it.
  admin_listens "$SFTP_PORT" ||
    admin_daemon "$dir/log" "$SFTP_PORT" unshare --mount --propagation slave "$(type -P sshd)" -D -e -f "$dir/sshd_config"
  printf '{ssh: {host: %s, port: %d, user: root, path: %s, key: {file: %s}, hostKey: %s}}\n' "$address" "$SFTP_PORT" \
    "$dir/data" "$dir/key" "$(cut -d' ' -f1,2 "$LAB_DIR/ssh/host_admin.pub")"
}

repository_s3() {
  local dir=$1 address=$2 weed
  weed=$(type -P weed) || die 'weed is not installed; conda-forge has it in the package seaweedfs'
  [[ -e $dir/users.json ]] || repository_s3_files "$dir" "$address"
  # shellcheck disable=SC2016 # expanded by the inner shell
  admin_listens "$S3_PORT" || admin_daemon "$dir/log" "$S3_PORT" /bin/sh -c 'cd "$0" && echo $$ >pid && exec "$@"' \
    "$dir" "$weed" server -dir="$dir/data" -ip=127.0.0.1 -ip.bind=0.0.0.0 -master.volumeSizeLimitMB=1024 \
    -master.telemetry=false -volume.preStopSeconds=0 -s3 -s3.port="$S3_PORT" -s3.config="$dir/users.json" \
    -s3.cert.file="$dir/cert.pem" -s3.key.file="$dir/key.pem"
  nsenter --net="/run/netns/$(admin_ns)" -- "$weed" shell -master=127.0.0.1:9333 <<<'s3.bucket.create -name backups' \
    >>"$dir/log" 2>&1 || :
  printf '{s3: {endpoint: "https://%s:%d", bucket: backups, key: {file: %s}, secret: {file: %s}, ca: "%s"}}\n' \
    "$address" "$S3_PORT" "$dir/id" "$dir/secret" "$(sed -z 's/\n/\\n/g' "$dir/cert.pem")"
}

repository_s3_files() (
  umask 077
  admin_certificate "$@"
  echo lab-key >"$1/id"
  echo lab-secret >"$1/secret"
  cat >"$1/users.json" <<'USERS'
{"identities": [{"name": "lab", "credentials": [{"accessKey": "lab-key", "secretKey": "lab-secret"}],
  "actions": ["Admin", "Read", "List", "Write"]}]}
USERS
)
