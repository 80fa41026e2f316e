# Gathers the facts `unmountable` and `untouched`. They keep an image that does not mount from replacing one that does.
#
# Both are files that the resource agent of an image changes too (record.py). The permission to mount turns `untouched`
# into `trial`, and the agent turns it back only if the image has not mounted. So every other outcome ends the fact.
# shellcheck disable=SC2034,SC2154

# read_trial: no resync copies an image while a start is about to show whether it mounts.
read_trial() {
  unmountable=false untouched=false
  if [ -e "$volatile/starting" ]; then cooling=true; fi
  if [ -e "$stored/unmountable" ]; then unmountable=true; fi
  if [ ! -e "$volatile/untouched" ]; then return; fi
  # A guest writes without a permission, and a replica with a gap lacks acknowledged writes.
  if { $has_guest && [ "$current" = me ]; } || has_defect gaps; then end_untouched; else untouched=true; fi
}

end_untouched() { rm -f -- "$volatile/trial" "$volatile/untouched"; }

# note_new_holder: precedes a record that names other replicas than the last one.
note_new_holder() {
  end_untouched || return
  case $holder-${client-} in both-none | both-waiting) : >"$volatile/untouched" ;; esac
}

begin_trial() {
  rm -f -- "$volatile/trial" || return
  [ ! -e "$volatile/untouched" ] || mv -f -- "$volatile/untouched" "$volatile/trial"
}

# forget_unmountable: the replica has been replaced, so Pacemaker may try this node again.
forget_unmountable() {
  [ ! -e "$stored/unmountable" ] || { rm -f -- "$stored/unmountable" && : >"$volatile/disturbed"; }
}
