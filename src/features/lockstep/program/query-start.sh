# query-lockstep-start VOLUME: prints `settled` if the daemon has had a heartbeat at least two seconds after its start.
# An earlier heartbeat can be that of its predecessor, or of a daemon that crashes at once.
set -u
started=$(stat -c %Y -- "/run/bricklayer-lockstep-$1.version" 2>/dev/null) || exit 0
beat=$(stat -c %Y -- "/run/bricklayer/lockstep-$1/heartbeat" 2>/dev/null) || exit 0
# A start in the future means that the clock was set back since.
if [ "$((beat - started))" -ge 2 ] || [ "$started" -gt "$(date +%s)" ]; then echo settled; fi
