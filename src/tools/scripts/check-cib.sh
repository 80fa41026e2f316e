# check-cib: checks the configuration on standard input with crm_verify, and prints what Pacemaker would do, according
# to crm_simulate. Changes nothing.
set -eu
folder
: "${dir:?}"
candidate "$dir/cib"
verify=0 simulate=0
crm_verify --xml-file="$dir/cib.new" -V >"$dir/output" 2>&1 || verify=$?
# crm_verify also fails if there are only warnings, for example for a running resource that is no longer configured.
if [ "$verify" -ne 0 ] && grep -q 'Warnings found during check' "$dir/output"; then verify=0; fi
if [ "$verify" -eq 0 ]; then
  crm_simulate --xml-file="$dir/cib.new" --simulate --output-as=xml >"$dir/simulated" 2>>"$dir/output" || simulate=$?
fi
printf '%s\t%s\t%s\t%s\n' "$(epoch admin_epoch "$dir/cib.live")" "$(epoch epoch "$dir/cib.live")" "$verify" "$simulate"
# Remove the name of the temporary file from the messages.
sed "s|$dir/cib.new||; s/^/! /" "$dir/output"
echo --
if [ -e "$dir/simulated" ]; then cat -- "$dir/simulated"; fi
