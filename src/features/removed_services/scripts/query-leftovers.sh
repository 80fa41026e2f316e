# query-leftovers SERVICE REPOSITORY KIND:PATH...: prints what a removed service has left.
# shellcheck disable=SC2154 # see images.sh
set -eu
service=$1 repository=$2
shift 2
print() { printf '%s\t%s\t%s\t%s\n' "$1" "$2" "${3:--}" "${4:--}"; }

if [ -e /usr/local/lib/bricklayer/containers ] && command -v podman >/dev/null; then
  containers=$(podman ps --all --format '{{.Names}} {{index .Labels "bricklayer.service"}}')
  for name in $(printf '%s\n' "$containers" | by_service | awk -v own="$service" '$2 == own { print $1 }'); do
    print container "$name"
  done
  for file in "/etc/containers/networks/bricklayer-$service.json" "/etc/containers/networks/bricklayer-$service"_*.json; do
    [ -f "$file" ] || continue
    name=$(basename -- "$file" .json)
    users=$(podman ps --all --filter "network=$name" --format 'service {{index .Labels "bricklayer.service"}}')
    printf '%s' "$users" | by_service | grep -qvxF "service $service" || print network "$name"
  done
  images=$(podman images --format '{{.Repository}}:{{.Tag}}')
  for name in $(printf '%s\n' "$images" | grep -e "^$repository:" -e '^localhost/bricklayer/[^/]*:' | sort -u); do
    if printf '%s\n' "$@" | grep -qxF "keep:${name%:*}"; then continue; fi
    if is_shared "$name"; then
      print image "$name"
    else
      source=$(printf '%s\n' "${others:-$name}" | sed '1!d; s/@.*//')
      print image "$name" "$source" "$(podman image inspect --format '{{.Size}}' -- "$id")"
    fi
  done
fi

# The spec may no longer name the resources `container` of the service, but the copies of their files do.
saved=/var/backups/bricklayer
for settings in "$saved/etc/bricklayer/compose/$service"@*; do
  [ -f "$settings" ] || continue
  name=${settings##*@}
  unit=bricklayer-compose-$service@$name.service
  for path in "/run/bricklayer/changed/$service-$name.nothing" "/run/systemd/system/$unit.d" \
    "$saved/etc/systemd/system/$unit" "$settings"; do
    if [ -e "$path" ]; then print file "$path"; fi
  done
done

for item; do
  kind=${item%%:*} path=${item#*:}
  case $kind in
    file) if [ -e "$path" ]; then print file "$path"; fi ;;
    attribute)
      if attrd_updater --query --name "$path" --node "$(crm_node --name)" 2>/dev/null | grep -q 'value="[^"]'; then
        print attribute "$path"
      fi
      ;;
    log)
      for file in "$path" "$path".[0-9] "$path".[0-9][0-9] "$path".[0-9].gz "$path".[0-9][0-9].gz; do
        if [ -f "$file" ]; then print log "$file"; fi
      done
      ;;
    folder | immutable)
      # The table of mounts answers also while a volume hangs. An image is unmounted before this is removed.
      if grep -qF "/dev/bricklayer/$service $path " /proc/mounts; then
        print "$kind" "$path"
      elif ! grep -qF " $path " /proc/mounts && [ ! -L "$path" ] && [ -d "$path" ] &&
        [ -z "$(find "$path" -mindepth 1 -print -quit)" ]; then
        if [ "$kind" = folder ] || lsattr -d -- "$path" 2>/dev/null | grep -q '^[^ ]*i'; then print "$kind" "$path"; fi
      fi
      ;;
  esac
done
