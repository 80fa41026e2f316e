# pull-container-image NAME SOURCE ID TAG FILE [OTHER...]: pulls an image, or else asks for a copy from another node.
set -eu
name=$1 source=$2 wanted=$3 tag=$4 file=$5
shift 5
login=$(mktemp /run/bricklayer-login.XXXXXX)
trap 'rm -f -- "$login"' EXIT
trap 'exit 143' HUP INT TERM
cat >"$login"

pull() { podman pull --quiet --authfile "$login" -- "docker://$1"; }

# Podman keeps the digest of the first pull of an image, which this repository can lack.
if ! id=$(pull "$source"); then
  [ "$wanted" != - ] || exit 1
  had=$(podman images --quiet --no-trunc)
  id=$(pull "$tag") || id=
  if [ "$wanted" != "$id" ]; then
    case $had in *"$id"*) ;; *) remove_unnamed "$id" >/dev/null ;; esac
    (umask 077 && mkdir -p -- "${file%/*}" && : >"$file")
    echo "the registry does not provide the image that another node has for $tag, so it is copied from that node" >&2
    exit 75
  fi
elif [ "$wanted" != - ] && [ "$wanted" != "$id" ]; then
  echo "$source is another image on this node: all nodes need the same type of processor" >&2
  exit 1
fi
keep_image "$id" "$name" "$@"
