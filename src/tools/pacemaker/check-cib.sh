# check-cib: checks the configuration on standard input with crm_verify, and prints what Pacemaker would do, according
# to crm_simulate. Changes nothing.
set -eu
folder
: "${dir:?}"
candidate "$dir/cib"
verify=0 simulate=0
crm_verify --xml-file="$dir/cib.new" -V >"$dir/output" 2>&1 || verify=$?
# crm_verify also fails if there are only warnings, for example for a running resource that is no longer configured.
# These are its summaries in Pacemaker 2, 3.0.0 and 3.0.2.
if grep -qF -e 'Warnings found during check' -e 'Configuration invalid (with warnings)' \
  -e 'Configuration may need attention' "$dir/output"; then
  verify=0
fi
if [ "$verify" -eq 0 ]; then
  crm_simulate --xml-file="$dir/cib.new" --simulate --output-as=xml >"$dir/simulated" 2>>"$dir/output" || simulate=$?
fi
printf '%s\t%s\t%s\t%s\n' "$(epoch admin_epoch "$dir/cib.live")" "$(epoch epoch "$dir/cib.live")" "$verify" "$simulate"
# Remove the name of the temporary file from the messages.
sed "s|$dir/cib.new||; s/^/! /" "$dir/output"
echo --
if [ -e "$dir/simulated" ]; then cat -- "$dir/simulated"; fi
