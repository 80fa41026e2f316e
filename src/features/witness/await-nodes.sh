#!/bin/sh
# bricklayer: after a start, Corosync waits for all votes (`wait_for_all`). Only the nodes can have newer data, so this
# ends the wait once all of them are members. A witness that does not boot again then keeps no service down.
set -eu
count() { printf '%s\n' "$keys" | grep -c "$1" || :; }
while :; do
  keys=$(corosync-cmapctl)
  if [ "$(count '^runtime\.votequorum\.wait_for_all_status .* = 1$')" -eq 0 ]; then exit 0; fi
  if [ "$(count '^runtime\.members\.[0-9]*\.status .* = joined$')" -eq "$(count '^nodelist\.node\.[0-9]*\.nodeid ')" ]; then
    corosync-cmapctl -s quorum.cancel_wait_for_all u8 1
  fi
  sleep 2
done
