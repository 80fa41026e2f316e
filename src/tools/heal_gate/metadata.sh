
metadata() {
  cat <<'XML'
<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="healgate" version="1.0">
  <version>1.1</version>
  <longdesc lang="en">Sets the node attribute healgate-VOLUME to 1 if this node may serve a GlusterFS volume, and to 0 if its replica may be stale. Run it as a clone.</longdesc>
  <shortdesc lang="en">Keeps services away from stale replicas</shortdesc>
  <parameters>
    <parameter name="volume" unique="1" required="1">
      <longdesc lang="en">The volume.</longdesc>
      <shortdesc lang="en">volume</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="sets" required="1">
      <longdesc lang="en">The replica sets, separated by spaces. The bricks of a set are NODE:PATH, separated by commas.</longdesc>
      <shortdesc lang="en">replica sets</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="hosts" required="1">
      <longdesc lang="en">NODE=HOST, separated by spaces: the host name or address of each node's bricks.</longdesc>
      <shortdesc lang="en">storage addresses</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="mounts">
      <longdesc lang="en">RESOURCE=PATH, separated by spaces: the Pacemaker resources that mount the volume.</longdesc>
      <shortdesc lang="en">mounts of the cluster</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="quorum">
      <longdesc lang="en">How many bricks of a set a client must reach; 0 if clients have no quorum.</longdesc>
      <shortdesc lang="en">client quorum</shortdesc>
      <content type="integer" default="0"/>
    </parameter>
    <parameter name="patience">
      <longdesc lang="en">How many milliseconds fencing a lost node may take. After that, the node may have written to its replica alone, so no service starts on another replica until it is back.</longdesc>
      <shortdesc lang="en">how long fencing may take</shortdesc>
      <content type="integer"/>
    </parameter>
  </parameters>
  <actions>
    <action name="start" timeout="30s"/>
    <action name="stop" timeout="20s"/>
    <action name="monitor" timeout="30s" interval="5s" depth="0"/>
    <action name="notify" timeout="60s"/>
    <action name="validate-all" timeout="20s"/>
    <action name="meta-data" timeout="5s"/>
  </actions>
</resource-agent>
XML
}
