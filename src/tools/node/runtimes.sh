# The versions of the Python package on a node. Each has a folder.

# runtime_state FOLDER: prints `complete` if all files are as they were installed, or `uncompiled` if the node has got
# another Python since.
runtime_state() (
  cd -- "$1" && sha256sum --check --status SHA256SUMS || exit 0
  if [ "$(readlink -f /usr/bin/python3)" = "$(cat INTERPRETER)" ]; then echo complete; else echo uncompiled; fi
) 2>/dev/null

# prune_runtimes PARENT [KEPT]: removes the versions that no program beside PARENT names. A running program locks its own.
prune_runtimes() {
  for version in "$1"/*; do
    if [ ! -d "$version" ] || [ "$version" = "${2-}" ] || grep -qsF -d skip -- "$version" "${1%/*}"/*; then continue; fi
    flock --nonblock --conflict-exit-code 0 -- "$version" rm -rf -- "$version"
  done
}

