<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="lockstep" version="1.0">
  <version>1.1</version>
  <longdesc lang="en">Mounts a GlusterFS volume with two replicas once bricklayer's lockstep daemon permits it.</longdesc>
  <shortdesc lang="en">Mounts a volume in lockstep</shortdesc>
  <parameters>
    <parameter name="device" required="1">
      <longdesc lang="en">The volume, as localhost:/VOLUME.</longdesc>
      <shortdesc lang="en">volume</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="directory" required="1">
      <longdesc lang="en">The mount point.</longdesc>
      <shortdesc lang="en">mount point</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="fstype" required="1">
      <longdesc lang="en">Always glusterfs.</longdesc>
      <shortdesc lang="en">file system type</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="options">
      <longdesc lang="en">The mount options, separated by commas.</longdesc>
      <shortdesc lang="en">mount options</shortdesc>
      <content type="string"/>
    </parameter>
  </parameters>
  <actions>
    <action name="start" timeout="680s"/>
    <action name="stop" timeout="680s"/>
    <action name="monitor" timeout="680s" interval="20s" depth="0"/>
    <action name="validate-all" timeout="20s"/>
    <action name="meta-data" timeout="5s"/>
  </actions>
</resource-agent>
