# load-container-image NAME ID FILE [OTHER...]: loads the image that another node has saved, and removes the file.
set -eu
name=$1 wanted=$2 file=$3
shift 3
trap 'rm -f -- "$file"' EXIT
trap 'exit 143' HUP INT TERM
# The id is a checksum of the checksums of all layers, and Podman checks these. Podman 4.3 reads no gzip itself.
gzip -d <"$file" | podman load --quiet >/dev/null
processor=$(podman image inspect --format '{{.Architecture}}' "$wanted")
if [ "$processor" != "$(podman info --format '{{.Host.Arch}}')" ]; then
  remove_unnamed "$wanted" >/dev/null
  echo "the image of the other node is for $processor: all nodes need the same type of processor" >&2
  exit 1
fi
keep_image "$wanted" "$name" "$@"
