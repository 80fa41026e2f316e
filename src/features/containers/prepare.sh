#!/bin/sh
# bricklayer: `prepare-container CONTAINER VARIABLE...` writes the secrets of a container to a file for Podman.
set -eu
folder=/etc/bricklayer/containers/$1
shift
for variable; do
  value=$(tr -d '\r' <"$folder/$variable")
  printf '%s=%s\n' "$variable" "$value"
done >"${RUNTIME_DIRECTORY:?}/secrets"
