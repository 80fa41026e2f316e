# query-container-image NAME: prints the id and the digest of an image, or `-`.
set -eu
status=1
if command -v podman >/dev/null; then podman image exists "$1" && status=0 || status=$?; fi
case $status in
  0) podman image inspect --format '{{.Id}} {{.Digest}}' "$1" | tr ' ' '\t' ;;
  1) echo - ;;
  *) exit "$status" ;;
esac
