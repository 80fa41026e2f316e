
# resume_stalled_heal: restarts the heal if the number of stale entries stays the same although all siblings can be
# reached. The pause between two tries doubles, from 2 rounds to 128, which is about ten minutes.
resume_stalled_heal() {
  stale=0 before='' rounds=0
  { read -r before rounds <"$state.stalled"; } 2>/dev/null
  rm -f -- "$state.stalled"
  for set in $sets; do
    if own_brick "$set" && count_pending_heals "$own"; then stale=$((stale + count)); fi
  done
  if [ "$stale" -eq 0 ]; then return; fi
  for sibling in $siblings; do reaches "$sibling" || return; done
  if [ "$stale" = "$before" ]; then rounds=$((rounds + 1)); else rounds=0; fi
  if [ "$rounds" -eq 256 ]; then rounds=128; fi
  echo "$stale $rounds" >"$state.stalled"
  case $rounds in 2 | 4 | 8 | 16 | 32 | 64 | 128) resume_heal "$volume" ;; esac
}

# watch_heal: runs resume_stalled_heal in the background, unless it is still running. A monitor must not wait for a
# disk or for glusterd.
watch_heal() {
  (
    umask 077
    exec </dev/null >/dev/null 2>&1 9>"$state.stalled-lock"
    flock -n 9 && resume_stalled_heal
  ) &
}
