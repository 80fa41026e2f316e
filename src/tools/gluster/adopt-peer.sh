# adopt-peer UUID PEER=HOST...: gives the glusterd of a new machine the identity of a lost member of the trusted pool.
# UUID is the lost member. PEER is the UUID of another member, and HOST its host name. When glusterd starts again, the
# other members send it the volumes. This fails if glusterd already has a volume, or a peer that is not in the
# arguments.
set -eu
# The UUIDs are used as file names below.
for peer; do
  case ${peer%%=*} in
    '' | *[!0-9a-fA-F-]*)
      echo "${peer%%=*} is not a UUID" >&2
      exit 2
      ;;
  esac
done
uuid=$1
shift
cd /var/lib/glusterd
# This file is written last. If it has the UUID, an earlier run has already written all others.
if grep -qxF "UUID=$uuid" glusterd.info; then exec systemctl start glusterd.service; fi
if [ -n "$(ls -A vols 2>/dev/null)" ]; then
  echo 'glusterd has volumes; its UUID was not changed' >&2
  exit 3
fi
for known in peers/*; do
  [ -e "$known" ] || continue
  case " $* " in *" ${known##*/}="*) ;; *)
    echo "glusterd is in a pool with ${known##*/}; its UUID was not changed" >&2
    exit 3
    ;;
  esac
done
version=$(grep '^operating-version=' glusterd.info)
systemctl stop glusterd.service
mkdir -p peers
for peer; do
  printf 'uuid=%s\nstate=3\nhostname1=%s\n' "${peer%%=*}" "${peer#*=}" >"peers/${peer%%=*}"
done
printf 'UUID=%s\n%s\n' "$uuid" "$version" >glusterd.info.new
sync peers/* peers glusterd.info.new
mv glusterd.info.new glusterd.info
sync .
systemctl start glusterd.service
