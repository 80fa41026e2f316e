# shellcheck disable=SC2034 # the scripts use it
set -eu
resource=$1 unit=$2
notes=/run/bricklayer/changed/$resource

# current_run: prints a text that changes with each start of the resource on this node.
current_run() {
  if [ "$unit" != - ]; then
    systemctl show --value -p InvocationID -- "$unit"
  elif systemctl --quiet is-active pacemaker.service; then
    node=$(crm_node --name) || return
    # The status 105 means that there is no such element.
    last=$(cibadmin --query --xpath "//node_state[@uname='$node']//lrm_rsc_op[@id='${resource}_last_0']" 2>/dev/null) ||
      [ $? -eq 105 ] || return
    # A probe replaces the record of the start, so the run can be any.
    case $last in
      *' operation="monitor"'*' rc-code="0"'*) echo any ;;
      *' operation="start"'*) printf %s "$last" | sed -n 's/.* transition-key="\([^"]*\)".*/\1/p' ;;
    esac
  fi
}

