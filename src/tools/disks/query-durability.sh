# query-durability PATH...: prints the file system of each brick, or of the path where a brick will be created.
set -eu

# A minimal Debian 13 has no lsattr. Then no brick has been created there either.
has_flag() { case $(lsattr -d -- "$1" 2>/dev/null | cut -d ' ' -f 1) in *D*) ;; *) return 1 ;; esac; }

for path; do
  near=$path
  while [ ! -e "$near" ]; do
    near=${near%/*}
    near=${near:-/}
  done
  mounts=$(findmnt -rn -o FSTYPE,OPTIONS,TARGET,SOURCE -T "$near")
  # A later mount hides an earlier one.
  read -r type options mount source <<MOUNT
$(printf '%s\n' "$mounts" | tail -n 1)
MOUNT
  case ,$options, in
    *,ro,* | *,emergency_ro,*) state=ro ;;
    *,nobarrier,* | *,barrier=0,*) state=nobarrier ;;
    *,dirsync,* | *,sync,* | *,wsync,*) state=dirsync ;;
    *) state=- ;;
  esac
  # The flag must be older than the brick, because only new directories inherit it.
  if [ "$type $state" = 'ext4 -' ] && has_flag "$path/." && { [ ! -d "$path/.glusterfs" ] || has_flag "$path/.glusterfs"; }; then
    state=flag
  fi
  if [ -d "$path/.glusterfs/indices" ]; then use=used; else use=unused; fi
  printf '%s\t%s\t%s\t%s\t%s\t%s\n' "$path" "$mount" "${source:--}" "$type" "$state" "$use"
done
