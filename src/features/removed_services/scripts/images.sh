# by_service: shortens the label at the end of each line. That of a resource `container` is SERVICE@NAME.
by_service() { sed 's/@[^ ]*$//'; }

# is_shared NAME: whether anything else uses the image with this name. Sets id, and others to its further names.
# Each service has a name below localhost/ for it, and a pull adds names in one repository.
is_shared() {
  id=$(podman image inspect --format '{{.Id}}' -- "$1")
  others=$(podman images --all --no-trunc --filter "id=$id" --format '{{range .Names}}{{println .}}{{end}}')
  others=$(printf '%s\n' "$others" | awk -v own="${1%:*}:" 'NF && index($0, own) != 1' | sort -u)
  users=$(podman ps --all --external --no-trunc --format '{{.ImageID}} {{index .Labels "bricklayer.service"}}')
  repositories=$(printf '%s\n' "$others" | sed 's/@.*//; s/:[^/]*$//' | sort -u | wc -l)
  tags=$(printf '%s\n' "$others" | grep -cv @) || :
  [ "$repositories" -gt 1 ] || [ "$tags" -gt 1 ] || printf '%s\n' "$others" | grep -q ^localhost/ ||
    printf '%s\n' "$users" | by_service | grep "^$id " | grep -qvxF "$id ${service:-/}"
}

