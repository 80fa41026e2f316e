# push-cib ADMIN_EPOCH EPOCH: applies the configuration on standard input, unless the CIB has changed since planning.
# The patch is based on the same copy of the CIB as the check of the epochs, so it cannot overwrite a concurrent change.
#
# Status updates, which are frequent, make a patch outdated (exit status 103). If the epochs are still the same, the
# patch is created again.
set -eu
folder
: "${dir:?}"
cat >"$dir/asked"
try=0
while :; do
  candidate "$dir/cib" <"$dir/asked"
  now=$(epoch admin_epoch "$dir/cib.live").$(epoch epoch "$dir/cib.live")
  if [ "$now" != "$1.$2" ]; then
    echo "the CIB has changed: epoch $now, planned $1.$2" >&2
    exit 75
  fi
  # cibadmin rejects a patch as "older than existing configuration" unless its epoch is higher.
  sed -i "1s/ epoch=\"[0-9]*\"/ epoch=\"$(($2 + 1))\"/; 1s/ num_updates=\"[0-9]*\"/ num_updates=\"0\"/" "$dir/cib.new"
  status=0
  crm_diff --original "$dir/cib.live" --new "$dir/cib.new" >"$dir/patch" || status=$?
  case $status in
    0) exit 0 ;;
    1) ;;
    *) exit "$status" ;;
  esac
  status=0
  cibadmin --patch --xml-file "$dir/patch" || status=$?
  try=$((try + 1))
  if [ "$status" -ne 103 ] || [ "$try" -ge 10 ]; then exit "$status"; fi
done
