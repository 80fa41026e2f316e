# remove-leftovers KIND:NAME...: deletes what `query-leftovers` has printed.
# shellcheck disable=SC2154 # see images.sh
set -eu
for item; do
  name=${item#*:}
  case $item in
    file:*.service) reason=$(if systemctl is-active --quiet -- "${name##*/}"; then echo "${name##*/} still runs"; fi) ;;
    file:* | folder:* | immutable:*)
      reason=$(if grep -qF -e " $name " -e " $name/" /proc/mounts; then echo "something is mounted at or below $name"; fi)
      ;;
    *) reason= ;;
  esac
  if [ -n "$reason" ]; then
    echo "$reason; nothing was deleted" >&2
    exit 75
  fi
done

# Without --force, Podman refuses to remove anything that is in use.
remove_image() {
  podman image exists "$1" || return 0
  if is_shared "$1"; then
    podman untag "$id" "$1"
    return
  fi
  # The service's name goes last, because it shows that something is left.
  for other in $others; do podman rmi -- "$other"; done
  podman rmi -- "$1"
}

for item; do
  name=${item#*:}
  case $item in
    container:*) podman rm --ignore -- "$name" ;;
    network:*) if podman network exists "$name"; then podman network rm -- "$name"; fi ;;
    image:*) remove_image "$name" ;;
    attribute:*) attrd_updater --delete --name "$name" ;;
    log:*) rm -f -- "$name" ;;
    file:*.service)
      rm -f -- "$name"
      systemctl daemon-reload
      systemctl reset-failed -- "${name##*/}" 2>/dev/null || :
      ;;
    file:*) rm -rf --one-file-system -- "$name" ;;
    immutable:*) chattr -i -- "$name" ;;
    folder:*)
      [ -d "$name" ] || continue
      chattr -i -- "$name" 2>/dev/null || :
      rmdir -- "$name"
      ;;
  esac >/dev/null
done
sync --file-system /etc/ /usr/local/ /var/lib/
