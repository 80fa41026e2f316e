# shellcheck shell=bash
# The command lines of the programs under test. No other file of these tests knows how to start them.

# If KILL_AT is set, a program is killed when one of its threads begins that many writes, which include its requests.
exec_program() {
  local calls=write,writev,sendto,sendmsg
  if [[ -n ${KILL_AT-} ]]; then
    set -- strace -D -f -qq -o /dev/null -e "trace=$calls" -e "inject=$calls:signal=KILL:when=$KILL_AT" "$@"
  fi
  exec "$@"
}

exec_tasks() {
  exec_program "$AGENT" resync "/run/$1/lockstep-data" /run/both.vol "$1" "$(brick_pid "$1")" "${@:2}"
}

# tasks NODE TASK...: as the daemon of lockstep runs them.
tasks() (exec_tasks "$@")

# heal files|names FACTS: runs the healer on node01 until its fact `names` matches the pattern.
heal() {
  local names=/run/node01/lockstep-data/names
  rm -f "$names"
  exec_tasks node01 "heal,$1" &
  until grep -qsxE "$2" "$names" || ! kill -s 0 $! 2>/dev/null; do sleep 0.02; done
  kill $! 2>/dev/null || :
  wait $!
}

# heal_data: the daemon goes on with the healer of GlusterFS, which must not be needed here.
heal_data() { tasks node01 heal-data,/var/log/glusterfs/healer.log; }

# verify full|quick [ACTION FOLDER ...]: one job of `volume verify`.
verify() (exec_program "$AGENT" verify run data "$1" 10000000000 "${@:2}")

image() (exec_program "$AGENT" image "$@")
