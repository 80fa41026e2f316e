# make-brick PATH MOUNT: creates the directory PATH. Unless MOUNT is `-`, this fails if nothing is mounted at MOUNT.
set -eu
if [ "$2" = - ]; then
  mkdir -p -- "$1"
  exit
fi
case $1 in
  "$2") below=. ;;
  "$2"/*) below=./${1#"$2"/} ;;
  *)
    echo "$1 is not below $2" >&2
    exit 1
    ;;
esac
# Work from inside the mount. If it is unmounted after the check, mkdir must not write to the file system below it.
cd -- "$2"
if ! mountpoint -q .; then
  echo "$2 is not a mount point; nothing was created on the file system below it" >&2
  exit 1
fi
mkdir -p -- "$below"
