# Lets a program beside the service use the volume with one replica, as the record allows: a job or a manual mount of an
# image. The guest adds its process id and start time to the file `guests`. Its own client then reaches only this
# node's brick.
# shellcheck disable=SC2034,SC2154

# read_guest: a guest delays the end of a resync. If the peer is off, it counts as a client that waits for permission,
# until the record names this replica alone.
read_guest() {
  has_guest=false
  if [ ! -e "$volatile/guests" ]; then return; fi
  while read -r pid started_at; do
    if has_started_at "$pid" "$started_at"; then has_guest=true; fi
  done <"$volatile/guests"
  $has_guest || return
  cooling=true
  if [ "$client-$peer-$trusted" = none-off-true ] && [ "$brick" != down ]; then
    if [ "$current" = both ] || { [ "$current" = me ] && $sealed; }; then client=waiting; fi
  fi
}

# answer_guest: only this node can end the state in which it has the only current replica, so that needs no Pacemaker.
answer_guest() {
  if ! $has_guest || [ "$client" = waiting ]; then return; fi
  if [ "$current" = me ] && [ "$brick" != down ] && ! $sealed && ! $restored; then
    put answer "alone $peer_host"
  elif [ "$current" = me ]; then
    put answer 'busy -'
  else
    put answer "$current $peer_name"
  fi
}
