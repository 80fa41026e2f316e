# restart-program RESOURCE NODE SECONDS: restarts a resource, and ends at once if its start fails.
set -eu
# crm_resource would wait for its whole timeout. The next plan reports the failure.
crm_resource --restart --resource "$1" --timeout "$3s" &
while kill -0 "$!" 2>/dev/null; do
  if crm_mon --output-as=xml | grep -qF "<failure op_key=\"$1_start_0\" node=\"$2\""; then
    kill "$!" || :
    exit 0
  fi
  sleep 1
done
wait "$!"
rm -f -- "/run/bricklayer/changed/$1.restart"
