# query-hung-bricks: prints the brick processes that have left TCP connections waiting for 3 s.
set -eu
with_waiting_connections() {
  sockets=$(ss -Htlnp) || return
  # The second column counts the connections that wait to be accepted.
  echo "$sockets" | sed -n 's/^LISTEN  *[1-9].*"glusterfsd",pid=\([0-9]*\).*/\1/p'
}
hung=$(with_waiting_connections)
# A connection also waits for a moment at a brick that is starting, or on a busy node.
for _ in 1 2 3; do
  [ -n "$hung" ] || exit 0
  sleep 1
  waiting=$(with_waiting_connections)
  hung=$(echo "$waiting" | grep -Fx "$hung") || exit 0
done
echo "$hung"
