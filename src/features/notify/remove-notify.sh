# remove-notify: removes all channels and their program.
set -eu
remove_owned
