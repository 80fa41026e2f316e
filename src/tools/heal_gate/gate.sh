
# change_permanent NODE OPTION...: changes the permanent attribute of NODE.
change_permanent() {
  node=$1
  shift
  timeout 10 crm_attribute -N "$node" -n "healgate-$volume" -l forever "$@" >/dev/null 2>&1
}

# update_permanent: sets the permanent attribute on this node, and deletes it on the siblings, while the volume is
# mounted here.
update_permanent() {
  if $mounted && [ ! -f "$state.serves" ]; then
    for sibling in $siblings; do change_permanent "$sibling" -D || return; done
    change_permanent "$me" -v 1 && : >"$state.serves"
  elif ! $mounted && { $starting || [ -f "$state.serves" ]; }; then
    change_permanent "$me" -D && rm -f -- "$state.serves"
  fi
}

# gate VALUE: opens (1) or closes (0) the gate of this node.
gate() {
  set_attribute "healgate-$volume" "$me" "$1" -d 1
}
