# shellcheck disable=SC2154 # see settings.sh

# With `pipefail`, a dump that fails in front of `| gzip` fails the backup.
run_before() {
  [ -n "$before" ] || return 0
  step 'running the command before the backup'
  status=0
  (cd "$root" && umask 077 && exec env -u LC_ALL HOME=/root bash -e -o pipefail "$folder/before") \
    </dev/null >/dev/null 2>"$run/errors" 8>&- || status=$?
  [ "$status" -eq 0 ] || fail "the command in \`before\` has exit status $status: $(tail -n 1 "$run/errors")"
}

# meta RESOURCE OPTION...: without `--force`, this would change the attribute of the whole group.
meta() { crm_resource --quiet --force --meta --resource "$@"; }

# held_by VALUE: prints the resources with this hold. src/tools/pacemaker/hold.rs describes holds.
held_by() {
  cibadmin --query --xpath "//primitive[meta_attributes/nvpair[@name='bricklayer-hold'][@value='$1']]" 2>/dev/null |
    sed -n 's/.*<primitive.* id="\([^"]*\)".*/\1/p'
}

# program_is STATE: `stop` is the first resource behind the mount, which stops last.
program_is() { crm_mon --output-as=xml --inactive | grep -F "<resource id=\"$stop\" " | grep -q "$1"; }

are_programs_held() { program_is 'target_role="Stopped"' && program_is 'active="false"'; }

stop_programs() {
  step 'stopping the service'
  if cibadmin --query --xpath "//group[primitive/@id='$stop']//nvpair[@name='bricklayer-hold']" >/dev/null 2>&1; then
    fail 'the service is stopped for a change that is not finished'
  fi
  program_is ' managed="true"' || fail 'the service is frozen, so it cannot be stopped'
  if ! program_is 'target_role="Stopped"'; then
    # The hold comes first and goes last, because it shows who has to start the service again.
    meta "$stop" --set-parameter bricklayer-hold --parameter-value "backup $name"
    meta "$stop" --set-parameter target-role --parameter-value Stopped
  fi >/dev/null
  deadline=$(($(now) + 1800))
  until are_programs_held; do
    need_mount
    [ "$(now)" -lt "$deadline" ] || fail 'the service does not stop'
    sleep 0.5
  done
}

# A repository that hangs must not keep the service down. restic prints how much it has read.
start_if_stalled() {
  seen=none
  while [ "$seen" != "${amount:-}" ]; do
    seen=${amount:-}
    timeout 300 tail --pid=$$ -f /dev/null && return
    amount=$(sed -n 's/^\[[0-9:]*\]\([^,]*\),.*/\1/p' "$run/log" | tail -n 1)
  done
  start_programs
} >/dev/null 2>&1 8>&-

# Also runs after each job and in each tick, because the node that has stopped the service can crash.
start_programs() { release_hold "$name"; }

# release_hold BACKUP
release_hold() {
  [ "$kind" = files ] || return 0
  for resource in $(held_by "backup $1"); do
    meta "$resource" --delete-parameter target-role >/dev/null &&
      meta "$resource" --delete-parameter bricklayer-hold >/dev/null
  done
}
