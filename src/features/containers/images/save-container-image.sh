# save-container-image ID FILE: writes an image to a file. In this format, it keeps its id.
set -eu
umask 077
mkdir -p -- "${2%/*}"
rm -f -- "$2"
bytes=$(podman image inspect --format '{{.Size}}' "$1")
needed=$((bytes / 1048576 + 512))
if [ "$(df --block-size=1M --output=avail -- "${2%/*}" | tail -n 1)" -lt "$needed" ]; then
  echo "a copy of the image needs $needed MiB in ${2%/*} on $(uname -n): free that space" >&2
  exit 1
fi
# A pipeline has only the status of its last program.
status=$({ { podman save --quiet --format docker-archive "$1" && echo saved >&3; } | nice gzip -1 >"$2"; } 3>&1)
[ "$status" = saved ]
