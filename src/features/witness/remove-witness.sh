# remove-witness: deletes the key and the other files that a node has for the witness.
set -eu
remove_owned
