# The part that the scripts for new images share. `keep_image ID NAME [OTHER...]` gives an image the name that its unit uses.

# Podman itself keeps an image that a container uses.
remove_unnamed() { podman image inspect --format '{{.RepoTags}}' "$1" | grep -q localhost/ || podman rmi "$1" || :; }

remove_earlier_images() {
  podman images --no-trunc --format '{{.Repository}}:{{.Tag}} {{.ID}}' | grep "^${1%:*}:" | while read -r old id; do
    case " $* " in *" $old "*) continue ;; esac
    if grep -qsF -- "$old" /etc/systemd/system/bricklayer-container-*.service /etc/bricklayer/compose/* \
      /run/bricklayer-compose-*/settings; then continue; fi
    podman untag "$id" "$old"
    remove_unnamed "$id"
  done
}

keep_image() {
  storage=$(podman info --format '{{.Store.GraphRoot}}')
  sync --file-system -- "$storage"
  podman tag "$1" "$2"
  shift
  remove_earlier_images "$@" >/dev/null
  sync --file-system -- "$storage"
}
