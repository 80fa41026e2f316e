# query-mariadb-data DIR: prints the identifier and the version of the database in a folder of a brick.
set -eu
if said=$(stat -- "$1/bricklayer-identifier" 2>&1); then
  cd -- "$1"
  if [ -s bricklayer-identifier ] && [ -s bricklayer-version ]; then paste bricklayer-identifier bricklayer-version; fi
else
  case $said in *'No such file or directory') ;; *) echo "$said" >&2 && exit 1 ;; esac
fi
