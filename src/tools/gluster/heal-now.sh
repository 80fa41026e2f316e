# heal-now VOLUME: starts self-heal now, and restores the files that a power cut has lost on one replica.
set -eu
gluster --mode=script volume heal "$1"
if has_pending_heals "$1"; then resume_heal "$1"; fi
