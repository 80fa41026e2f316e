# make-brick PATH MOUNT: creates the directory PATH. Unless MOUNT is `-`, this fails if nothing is mounted at MOUNT.
set -eu

# create DIRECTORY: on ext4, the flag has the effect of the mount option `dirsync`, and new directories inherit it.
create() {
  mkdir -p -- "$1"
  case $(findmnt -rn -o FSTYPE,OPTIONS -T "$1" | tail -n 1), in
    *,dirsync,*) ;;
    'ext4 '*)
      # The flag on the top directory shows that all others have it.
      find "$1/." -xdev -mindepth 1 -type d -exec chattr +D -- {} +
      chattr +D -- "$1/."
      sync -f -- "$1"
      ;;
  esac
}

if [ "$2" = - ]; then
  create "$1"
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
create "$below"
