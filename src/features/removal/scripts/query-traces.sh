# query-traces DEVICES PATH...: prints what bricklayer has left on the node, and what glusterd has stored.
# shellcheck disable=SC2154 # see traces.sh
set -eu
devices=$1
shift
{
  own_files "$devices"
  for folder in $folders; do if is_empty "$folder"; then echo "$folder"; fi; done
} | sed 's/.*/file\t&\t-/'
immutable_directories "$@" | sed 's/.*/immutable\t&\t-/'
for file in /etc/bricklayer/secrets/*; do
  if [ -e "$file" ]; then printf 'secret\t%s\t-\n' "$file"; fi
done
for file in /var/lib/bricklayer/lockstep/*/record; do
  [ -e "$file" ] || continue
  read -r _ _ holder _ <"$file"
  folder=${file%/*}
  printf 'record\t%s\t%s\n' "${folder##*/}" "$holder"
done
for file in /var/lib/glusterd/vols/*/info; do
  [ -e "$file" ] || continue
  folder=${file%/*}
  state=stopped
  if grep -qx status=1 "$file"; then state=started; fi
  printf 'volume\t%s\t%s\n' "${folder##*/}" "$state"
  if grep '^user.bricklayer.options=' "$file" | grep -qv '=none$'; then printf 'managed\t%s\t-\n' "${folder##*/}"; fi
done
if [ -e /var/lib/glusterd/glusterd.info ]; then sed -n 's/^UUID=\(.*\)/uuid\t\1\t-/p' /var/lib/glusterd/glusterd.info; fi
for file in /var/lib/glusterd/peers/*; do
  [ -e "$file" ] || continue
  awk -F = '{ it[$1] = $2 } END { if (it["uuid"]) print "peer\t" it["uuid"] "\t" it["hostname1"] }' "$file"
done
