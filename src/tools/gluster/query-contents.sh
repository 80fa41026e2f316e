# query-contents BRICK: prints how many files of the volume a brick stores, and their size in KiB. A file with the mode
# 1000 and no content only points to another brick.
set -eu
cd -- "$1"
{
  find . -ignore_readdir_race \( -path ./.glusterfs -o -path './.glusterfs-anonymous-inode*' \) -prune \
    -o ! -type d ! \( -perm 1000 -empty \) -printf '%k %n\n' &&
    echo complete
} | awk '
  $1 == "complete" { printf "%.0f\t%.0f\n", files, kib; done = 1; next }
  # One of the links of each file is in .glusterfs.
  { files++; kib += $1 / ($2 > 2 ? $2 - 1 : 1) }
  END { exit !done }'
