# check-fence-device DEVICE AGENT SECONDS [NODE PLUG-OPTION]...: requests the power state of each node from a fence
# device. Standard input has the options of the agent, as Pacemaker passes them.
#
# Devices lock an account or hang after too many logins. So a success is reused for five minutes, unless an option, a
# secret, the agent or any other program has changed. A failure is reused only briefly, so that it does not slow down
# every query.
# shellcheck disable=SC2154 # see agent.sh
cache=${BRICKLAYER_FENCE_CHECKS:-/run/bricklayer-fence-checks}
key_file=$(printf '%s\n' "$options" | sed -n 's/^identity_file=//p')
files=$(stat -c '%n %i %z' -- /etc/bricklayer/secrets/* "$key_file" "$(command -v "$agent")" /usr/bin /usr/sbin \
  /var/lib/dpkg/status 2>/dev/null || :)

read_clock() {
  read -r now _ </proc/uptime
  now=${now%.*}
}

# request NODE PLUG-OPTION: sets result and message.
request() {
  run_agent "$1" "$2" status
  case $output in *'Unrecognised action'*) run_agent "$1" "$2" monitor ;; esac
  result=failed message=-
  case $status:$output in
    0:*) result=on ;;
    2:*'Status: OFF'*) result=off ;;
    124:* | 137:*) message="no answer within $limit s" ;;
    127:*) message="$agent is not installed" ;;
    *)
      message=$(printf '%s\n' "$output" | sed -n 's/^.*ERROR: *\(..*\)/\1/p' | head -n 1)
      message=${message:-$(printf '%s\n' "$output" | grep . | tail -n 1)}
      message=$(printf %s "${message:-exit status $status}" | tr '\t\r' '  ')
      ;;
  esac
}

mkdir -p -- "$cache"
exec 9>"$cache/$device.lock"
flock 9
while [ $# -gt 0 ]; do
  saved=$cache/$device.$1
  digest=$(printf '%s\n' "$agent" "$options" "$2" "$files" | sha256sum | cut -c 1-16)
  saved_digest='' expiry=0
  { read -r saved_digest expiry result message <"$saved"; } 2>/dev/null || :
  read_clock
  if [ "$saved_digest" != "$digest" ] || [ "$now" -ge "$expiry" ]; then
    began=$now
    request "$1" "$2"
    read_clock
    # Some devices accept only one login at a time, and other nodes check at the same moment.
    if [ "$result" = failed ] && [ "$((now - began))" -le 5 ]; then
      sleep "$((1 + $$ % 3))"
      request "$1" "$2"
      read_clock
    fi
    if [ "$result" = on ]; then expiry=$((now + 300)); else expiry=$((now + now - began)); fi
    printf '%s\n' "$digest $expiry $result $message" >"$saved"
  fi
  printf '%s\t%s\t%s\n' "$1" "$result" "$message"
  shift 2
done
