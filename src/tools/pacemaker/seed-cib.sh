# seed-cib SECONDS: writes the first CIB on a node on which Pacemaker has never run. It sets `dc-deadtime`, so that the
# node waits only SECONDS for an existing DC before it takes part in an election. The node's own cibadmin creates the
# CIB, because the controller crashes repeatedly if the CIB has a newer schema version than the node supports.
set -eu
folder=/var/lib/pacemaker/cib
case $(systemctl show --property=ActiveState --value pacemaker.service) in
  inactive | failed) ;;
  *) exit 0 ;;
esac
if [ -n "$(find "$folder" -mindepth 1 -print -quit)" ]; then exit 0; fi
empty=$(cibadmin --empty)
case $empty in
  *'<crm_config/>'*) ;;
  *)
    echo 'cibadmin --empty has no empty crm_config' >&2
    exit 1
    ;;
esac
id=cib-bootstrap-options
seed="<cluster_property_set id=\"$id\"><nvpair id=\"$id-dc-deadtime\" name=\"dc-deadtime\" value=\"$1s\"/></cluster_property_set>"
printf '%s\n' "${empty%%<crm_config/>*}<crm_config>$seed</crm_config>${empty#*<crm_config/>}" |
  put "$folder/cib.xml" 0600 hacluster:haclient
