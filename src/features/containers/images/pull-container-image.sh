# pull-container-image NAME SOURCE ID TAG [OTHER...]: pulls an image, and gives it the name that its unit uses.
set -eu
name=$1
login=$(mktemp /run/bricklayer-login.XXXXXX)
trap 'rm -f -- "$login"' EXIT
trap 'exit 143' HUP INT TERM
cat >"$login"

# Podman itself keeps an image that a container uses.
remove_earlier_images() {
  podman images --no-trunc --format '{{.Repository}}:{{.Tag}} {{.ID}}' | grep "^${name%:*}:" | while read -r old id; do
    case " $* " in *" $old "*) continue ;; esac
    if grep -qsF -- "$old" /etc/systemd/system/bricklayer-container-*.service /etc/bricklayer/compose/* \
      /run/bricklayer-compose-*/settings; then continue; fi
    podman untag "$id" "$old"
    podman image inspect --format '{{.RepoTags}}' "$id" | grep -q localhost/ || podman rmi "$id" || :
  done
}

pull() { podman pull --quiet --authfile "$login" -- "docker://$1"; }

# Podman keeps the digest of the first pull of an image, which this repository can lack.
if ! id=$(pull "$2"); then
  [ "$2" != "$4" ] || exit 1
  id=$(pull "$4")
  if [ "$3" != "$id" ]; then
    echo "the registry no longer has the image that another node has for $4: name another tag, or change \`refresh\`" >&2
    exit 1
  fi
elif [ "$3" != - ] && [ "$3" != "$id" ]; then
  echo "$2 is another image on this node: all nodes need the same type of processor" >&2
  exit 1
fi
storage=$(podman info --format '{{.Store.GraphRoot}}')
sync --file-system -- "$storage"
podman tag "$id" "$name"
remove_earlier_images "$@" >/dev/null
sync --file-system -- "$storage"
