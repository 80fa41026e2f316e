# shellcheck shell=bash
# Runs real servers for backups on the admin host: an sshd with only SFTP, and the S3 servers of SeaweedFS and MinIO.
# Their data survives a restart, and the loss of all nodes.

readonly SFTP_PORT=2222 S3_PORT=8443

lab_repository() {
  local dir=$LAB_DIR/repository/${1-}
  need_lab
  case ${1-}:${2-} in
    ssh: | s3: | minio:)
      mkdir -p "$dir/data"
      "repository_$1" "$dir" "${SUBNET[management]}.1"
      ;;
    ssh:off) repository_disconnect && admin_daemon_stop "$dir" ;;
    s3:off | minio:off) admin_daemon_stop "$dir" ;;
    *) die "usage: lab repository ssh|s3|minio [off]" ;;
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
  repository_s3_spec "$@"
}

# MinIO has the policies of Amazon's S3. The key in the spec has no rights until a test attaches one. `clients.env` gives
# `mc` the aliases `owner` and `nodes`, and rclone the remote `owner`.
repository_minio() {
  local dir=$1 address=$2 server=$2:$S3_PORT
  type -P minio mc >/dev/null || die 'MinIO is not installed; conda-forge has the packages minio-server and minio-client'
  [[ -e $dir/id ]] || repository_s3_files "$dir" "$address"
  ln -sf cert.pem "$dir/public.crt"
  ln -sf key.pem "$dir/private.key"
  cat >"$dir/clients.env" <<ENV
export SSL_CERT_FILE="$dir/cert.pem" MC_CONFIG_DIR="$dir/mc" RCLONE_CONFIG=/dev/null no_proxy='*'
export MC_HOST_owner=https://owner:owner-secret@$server MC_HOST_nodes=https://lab-key:lab-secret@$server
export RCLONE_CONFIG_OWNER_TYPE=s3 RCLONE_S3_PROVIDER=Minio RCLONE_S3_ENDPOINT=https://$server
export RCLONE_S3_ACCESS_KEY_ID=owner RCLONE_S3_SECRET_ACCESS_KEY=owner-secret RCLONE_CA_CERT="$dir/cert.pem"
unset AWS_CA_BUNDLE
ENV
  # shellcheck disable=SC2016 # expanded by the inner shell
  admin_listens "$S3_PORT" || admin_daemon "$dir/log" "$S3_PORT" /bin/sh -c 'cd "$0" && echo $$ >pid && exec "$@"' "$dir" \
    env MINIO_ROOT_USER=owner MINIO_ROOT_PASSWORD=owner-secret MINIO_UPDATE=off MINIO_BROWSER=off \
    "$(type -P minio)" server --address "$server" --certs-dir "$dir" "$dir/data"
  # shellcheck disable=SC2016 # expanded by the inner shell
  nsenter --net="/run/netns/$(admin_ns)" -- sh -ec '. "$0"; timeout 60 mc ready owner; mc mb --ignore-existing owner/backups
    mc admin user add owner lab-key lab-secret' "$dir/clients.env" >>"$dir/log" 2>&1 || die "MinIO has failed; see $dir/log"
  repository_s3_spec "$@"
}

repository_s3_spec() {
  local dir=$1 address=$2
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
