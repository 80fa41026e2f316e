# query-cib-folder: checks whether Pacemaker has ever run on this node.
set -eu
folder=/var/lib/pacemaker/cib
if [ -e "$folder" ] && [ -n "$(find "$folder" -mindepth 1 -print -quit)" ]; then echo used; else echo empty; fi
