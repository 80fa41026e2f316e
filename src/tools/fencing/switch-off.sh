# switch-off DEVICE AGENT SECONDS NODE PLUG-OPTION: cuts the power of a node. Pacemaker is not informed.
# shellcheck disable=SC2154 # see agent.sh
run_agent "$1" "$2" off
if [ "$status" != 0 ]; then
  printf '%s\n' "${output:-$agent ended with status $status}" >&2
  exit 1
fi
