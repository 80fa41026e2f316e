<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="image" version="1.0">
  <version>1.1</version>
  <longdesc lang="en">Mounts the file system that bricklayer keeps in an image on a GlusterFS volume.</longdesc>
  <shortdesc lang="en">Mounts the image on a volume</shortdesc>
  <parameters>
    <parameter name="device" required="1">
      <longdesc lang="en">The volume, as localhost:/VOLUME.</longdesc>
      <shortdesc lang="en">volume</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="directory" required="1">
      <longdesc lang="en">The mount point of the file system in the image.</longdesc>
      <shortdesc lang="en">mount point</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="fstype" required="1">
      <longdesc lang="en">Always glusterfs.</longdesc>
      <shortdesc lang="en">type of the volume</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="options">
      <longdesc lang="en">The mount options of the volume, separated by commas.</longdesc>
      <shortdesc lang="en">mount options</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="lockstep">
      <longdesc lang="en">Whether ocf:bricklayer:lockstep mounts the volume.</longdesc>
      <shortdesc lang="en">lockstep</shortdesc>
      <content type="boolean" default="false"/>
    </parameter>
    <parameter name="wsync">
      <longdesc lang="en">Whether the file system syncs each change of a name or of metadata.</longdesc>
      <shortdesc lang="en">sync metadata</shortdesc>
      <content type="boolean" default="false"/>
    </parameter>
  </parameters>
  <actions>
    <action name="start" timeout="1800s"/>
    <action name="stop" timeout="600s"/>
    <action name="monitor" timeout="600s" interval="20s" depth="0"/>
    <action name="validate-all" timeout="20s"/>
    <action name="meta-data" timeout="5s"/>
  </actions>
</resource-agent>
