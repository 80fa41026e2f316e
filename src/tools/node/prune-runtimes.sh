# prune_runtimes FOLDER [KEPT]: removes the versions of the Python package that no program beside their FOLDER names.
prune_runtimes() {
  for version in "$1"/*; do
    [ "$version" = "${2-}" ] || grep -qsF -d skip -- "$version" "${1%/*}"/* || rm -rf -- "$version"
  done
}

