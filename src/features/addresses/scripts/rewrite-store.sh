# rewrite-store UUID=HOST...: gives the peers and the bricks in the files of a stopped glusterd these host names.
#
# The bricks keep their IDs, and with them their lists of pending heals. glusterd calculates the checksum of a volume
# when it starts. Each run begins from a copy of the old files, so it can follow a run that lost power at any point.
set -eu
umask 077
hosts=$*
copy=before-readdress

# find_host FILE: sets uuid and new, for the file of a peer or a brick.
find_host() {
  uuid=$(sed -n 's/^uuid=//p' "$1")
  for pair in $hosts; do
    new=${pair#*=}
    if [ "${pair%%=*}" = "$uuid" ]; then return; fi
  done
  echo "$1 belongs to the unknown node $uuid" >&2
  exit 3
}

# translate FILE: prints it with the names in `renames`. One pass lets two nodes swap their names.
translate() {
  awk -v renames="$renames" '
    BEGIN { for (i = split(renames, word, " "); i > 0; i -= 2) new[word[i - 1]] = word[i] }
    match($0, /^(brick-[0-9]+=|hostname=| *option remote-host )/) && substr($0, RLENGTH + 1) in new {
      $0 = substr($0, 1, RLENGTH) new[substr($0, RLENGTH + 1)]
    }
    { print }' <"$1"
}

# rewrite_volume NAME: a brick has the files bricks/HOST:-PATH and NAME.HOST.PATH.vol, with dashes for slashes.
rewrite_volume() {
  from=$copy/vols/$1 to=vols/$1 renames=''
  bricks=$(sed -n 's/^brick-[0-9]*=//p' "$from/info")
  rm -f -- "$to"/bricks/* "$to"/*.vol
  for brick in $bricks; do
    find_host "$from/bricks/$brick"
    old=${brick%%:-*} path=${brick#*:-}
    renames="$renames $old $new $brick $new:-$path"
    translate "$from/bricks/$brick" >"$to/bricks/$new:-$path"
    if [ -e "$from/$1.$old.$path.vol" ]; then cp -- "$from/$1.$old.$path.vol" "$to/$1.$new.$path.vol"; fi
  done
  for file in "$from/info" "$from"/*.vol; do
    # glusterd writes these again before each crawl of the quota.
    case $file in "$from/$1".client.*) continue ;; esac
    if ! grep -q 'type storage/posix' "$file"; then translate "$file" >"$to/${file##*/}"; fi
  done
  rm -f -- /run/gluster/vols/"$1"/*.pid
}

if systemctl is-active --quiet glusterd.service; then
  echo 'glusterd is running; its files were not changed' >&2
  exit 3
fi
cd /var/lib/glusterd
rm -rf "$copy.tmp"
if [ ! -d "$copy" ]; then
  mkdir "$copy.tmp"
  cp -a peers vols "$copy.tmp"
  find "$copy.tmp" -exec sync -- {} +
  mv "$copy.tmp" "$copy"
  sync .
fi
for peer in "$copy"/peers/*; do
  [ -e "$peer" ] || continue
  find_host "$peer"
  {
    sed '/^hostname/d' "$peer"
    echo "hostname1=$new"
  } >"peers/${peer##*/}"
done
for folder in "$copy"/vols/*; do
  if [ -e "$folder" ]; then rewrite_volume "${folder##*/}"; fi
done
find peers vols -exec sync -- {} +
mv "$copy" "$copy.tmp"
sync .
rm -rf "$copy.tmp"
