# The process that copies from the current replica to the outdated one.
#
# If the marks are not clear, GlusterFS guesses the direction, and can choose the outdated replica. So its own self-heal
# daemon is off, and this one runs only during a resync.
# shellcheck disable=SC2034,SC2154

# print_healer_graph DATA: prints a volfile for a self-heal daemon that heals data (on) or only names and metadata
# (off). It has no quorum, because with one it would also guess if both bricks blame each other.
print_healer_graph() {
  awk -v data="$1" '
    $1 == "volume" { name = $2; text = ""; keep = 0 }
    $1 == "option" && $2 ~ /^(quorum-|ping-timeout|heal-timeout|shd-max)|self-heal(-daemon)?$/ { next }
    { text = text $0 "\n" }
    $1 == "type" && $2 == "protocol/client" { keep = 1; text = text "option ping-timeout 5\n" }
    $1 == "type" && $2 == "cluster/replicate" {
      keep = 1
      sets = sets " " name
      text = text "option iam-self-heal-daemon yes\noption self-heal-daemon on\noption heal-timeout 5\n"
      text = text "option shd-max-threads 4\n"
      text = text "option entry-self-heal on\noption metadata-self-heal on\noption data-self-heal " data "\n"
    }
    $1 == "end-volume" && keep { printf "%s", text }
    END { print "volume healer\ntype debug/io-stats\nsubvolumes" sets "\nend-volume" }
  ' "$volfile"
}

# keep_healer: runs the healer that the step needs. While the client writes alone, copying data would never end.
keep_healer() {
  case $step in
    naming | named | closing) wanted=off ;;
    healing) wanted=on ;;
    *) wanted= ;;
  esac
  if ! is_source || [ "$brick" = down ] || $would_merge; then wanted=; fi
  if [ "$wanted" = "$healer_heals_data" ] && { [ -z "$healer" ] || kill -s 0 "$healer" 2>/dev/null; }; then return; fi
  stop_healer
  if [ -z "$wanted" ] || ! print_healer_graph "$wanted" >"$volatile/healer.vol"; then return; fi
  glusterfs --no-daemon --volfile="$volatile/healer.vol" --client-pid=-6 --process-name=lockstep-healer \
    --log-file="/var/log/glusterfs/lockstep-$volume.log" &
  healer=$! healer_heals_data=$wanted
}

stop_healer() {
  if [ -n "$healer" ]; then
    kill -s KILL "$healer" 2>/dev/null
    while kill -s 0 "$healer" 2>/dev/null; do wait "$healer" 2>/dev/null; done
  fi
  healer='' healer_heals_data=''
}
