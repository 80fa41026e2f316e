# hand-over GROUP RESOURCE: replaces a mount resource with the one on standard input, which has the lockstep agent, and
# restarts nothing.
#
# Pacemaker restarts a resource whose agent differs from the one in its history. So the group is in maintenance until
# each node has probed the mount with the new agent. The id of that setting shows a later run what it has to finish.
set -eu
trap '' HUP PIPE
group=$1 resource=$2
primitive=$(cat)
set="bricklayer-hand-over-$resource"

is_probed() {
  members=$(crm_node --partition) && [ -n "$members" ] || return
  for node in $members; do
    history="//node_state[@uname='$node']//lrm_resource[@id='$resource'][@type='lockstep']"
    cibadmin --query --xpath "$history/lrm_rsc_op[@op-status='0'][@rc-code='0' or @rc-code='7']" >/dev/null 2>&1 ||
      return
  done
}

pair="<nvpair id='$set-maintenance' name='maintenance' value='true'/>"
cibadmin --modify --scope resources --xml-text \
  "<group id='$group'><meta_attributes id='$set' score='INFINITY'>$pair</meta_attributes></group>"
printf '%s\n' "$primitive" | cibadmin --replace --scope resources --xml-pipe
crm_resource --refresh --force --resource "$resource" >/dev/null
tries=0
until is_probed; do
  tries=$((tries + 1))
  if [ "$tries" -ge 120 ]; then
    echo "the lockstep agent has not confirmed $resource on $node, so service $group stays frozen" >&2
    exit 1
  fi
  sleep 0.25
done
cibadmin --delete --scope resources --xml-text "<meta_attributes id='$set'/>"
