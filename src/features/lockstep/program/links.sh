# Gathers the facts about the connections of the service's client.
# shellcheck disable=SC2034,SC2154

# judge_links: prints the state of the client's connections to this node's bricks and to the peer's. A connection is
# silent if TCP has repeated a packet three times, which takes 1.5 s, or if the brick's process answers nothing.
judge_links() {
  client_sockets 'dport != 24007' -i state established | awk -v own=" $own_addresses " -v sets="$sets" '
    function verdict(side) { return silent[side] ? "silent" : open[side] < sets ? "closed" : "ok" }
    /^[^ \t]/ {
      address = $4
      gsub(/^\[|\]?:[0-9]+$/, "", address)
      side = index(own, " " address " ") ? "own" : "peer"
      open[side]++
      next
    }
    {
      split("", tcp)
      for (i = 1; i <= NF; i++) if (split($i, pair, ":") == 2) tcp[pair[1]] = pair[2] + 0
      hangs = tcp["lastrcv"] >= 20000 && tcp["lastsnd"] >= 5000 && tcp["lastsnd"] < tcp["lastrcv"]
      if (tcp["backoff"] >= 3 || hangs) silent[side] = 1
    }
    END { print verdict("own"), verdict("peer") }'
}

# A new client asks the peer's glusterd for the ports of its bricks. Only bash can connect without a further package.
peer_accepts_clients() {
  # shellcheck disable=SC2016 # bash expands it, from its arguments
  [ "$peer" = member ] && timeout 1 bash -c 'exec 3<>"/dev/tcp/$1/24007"' bash "$peer_host" 2>/dev/null
}

read_links() {
  link=ok peer_link=ok
  case $client in
    mounted)
      links=$(judge_links)
      # After an unmount, the client closes its connections itself. That must not cost a replica.
      case $links in
        *closed*) is_mounted || links=$(echo "$links" | sed s/closed/ok/g) ;;
      esac
      link=${links% *} peer_link=${links#* }
      ;;
    waiting) peer_accepts_clients || peer_link=closed ;;
  esac
  # A failing disk with the only current replica stays in use, so that a resync can copy from it.
  if [ "$peer" = member ]; then
    case $brick-$peer_brick-$current in failing-up-me) ;; down-* | full-up-* | failing-up-*) link=closed ;; esac
    case $peer_brick-$brick-$current in failing-up-peer) ;; down-* | full-up-* | failing-up-*) peer_link=closed ;; esac
  elif [ "$brick" = down ]; then
    link=closed
  fi
}
