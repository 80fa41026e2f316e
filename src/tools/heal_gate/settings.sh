# bricklayer: the resource agent ocf:bricklayer:healgate. It is installed on the nodes, and works while bricklayer is
# not running.
#
# The agent keeps services away from stale replicas of a GlusterFS volume. On each node, it sets the node attribute
# `healgate-VOLUME`, the gate: 1 (open) if the node may serve the volume, and 0 (closed) if not. Constraints make
# Pacemaker respect it.
#
# A node cannot recognise that its own replica is stale, because the list of changes that it is missing is on the other
# bricks, which "blame" it. So each agent reads the lists of its own bricks, and reports to its siblings, the nodes with
# other replicas of the same data, for how many entries it blames them. A gate opens only while every sibling reports 0.
# If a sibling does not report, the gate stays as it is.
#
# The report on a sibling is the private node attribute `healview-VOLUME-SIBLING`, with the value `COUNT@BEAT`. BEAT
# changes in every round. So the reports of an agent that has stopped can be recognised without synchronised clocks.
# COUNT is `-` if it is unknown.
#
# If a brick stops answering the client on the node that runs the service, this client will soon write without that
# brick. The gate of the brick's node is closed before that.
#
# The agent does not stop a running service without need. On the node that has the volume mounted for the service, the
# gate stays open as long as an up-to-date replica can be reached. The replica of this node counts as up to date if it
# was when the volume was mounted. This is also true in a split-brain, when a sibling comes back and both blame each
# other: the service continues with the replica here.
#
# If the agent stops, the gate stays as it is. A reboot deletes the attribute, because the replica of a node that comes
# back can be stale. But Pacemaker also loses the attribute if its attribute daemon crashes. So the node that runs the
# service has a second, permanent attribute with the same name, which counts while the first one is missing. The next
# node that runs the service deletes it.
#
# A gate stays closed until the heal ends. So the agent also restarts a heal that makes no progress.
#
# OCF_RESKEY_volume  the volume
# OCF_RESKEY_sets    its replica sets, separated by spaces; the bricks of a set, as NODE:PATH, separated by commas
# OCF_RESKEY_hosts   NODE=HOST, separated by spaces: the host name or address of each node's bricks
# OCF_RESKEY_mounts  RESOURCE=PATH, separated by spaces: the Pacemaker resources that mount the volume
# OCF_RESKEY_patience  how many milliseconds fencing may take before a lost node can have written to its replica alone;
#                    empty if this does not apply
# OCF_RESKEY_quorum  how many bricks of a set a client must reach; 0 if clients have no quorum

set -u
LC_ALL=C
export LC_ALL

SUCCESS=0 ERROR=1 UNIMPLEMENTED=3 CONFIGURED=6 STOPPED=7
interval=5 # seconds between two monitors, as in the metadata
quiet=2    # seconds until a brick counts as silent; with the interval, less than the shortest ping-timeout, 10 s
burst=12   # how many half seconds a start checks before it leaves the rest to the monitor
fencing=8  # seconds that a monitor waits for a lost node to be fenced; must be well above the interval

volume=${OCF_RESKEY_volume-} sets=${OCF_RESKEY_sets-} hosts=${OCF_RESKEY_hosts-} mounts=${OCF_RESKEY_mounts-}
quorum=${OCF_RESKEY_quorum:-0} patience=${OCF_RESKEY_patience-} starting=false
state=/run/bricklayer/healgate-$volume
