# Runs a fence agent as Pacemaker does. It takes the arguments DEVICE AGENT SECONDS, and the options on standard input.
# shellcheck disable=SC2034 # the scripts use the variables
set -eu
umask 077
device=$1 agent=$2 limit=$3
shift 3
case $agent in
  fence_*[!A-Za-z0-9_]* | fence_) exit 2 ;;
  fence_*) ;;
  *) exit 2 ;;
esac
cib_secrets=/var/lib/pacemaker/lrm/secrets/$device

# Pacemaker replaces the value `lrm://` with the content of a file.
options=$(while IFS= read -r line; do
  case $line in
    *=lrm://) printf '%s=%s\n' "${line%%=*}" "$(cat -- "$cib_secrets/${line%%=*}" 2>/dev/null)" ;;
    *) printf '%s\n' "$line" ;;
  esac
done)

# run_agent NODE PLUG-OPTION ACTION: sets status and output. Agents have no timeouts of their own under Pacemaker.
run_agent() {
  status=0
  output=$(printf '%s\n' disable_timeout=true "$options" "nodename=$1" "$2" "action=$3" |
    timeout -k 2 "$limit" "$agent" 2>&1 9>&-) || status=$?
}
