# remove-controls: ends `watch`, locks the other nodes out, and deletes the files on standard input.
# shellcheck disable=SC2154 # see files.sh
set -eu
stop_owned
if [ -e "$controls/site" ]; then authorize ''; fi
if has_own_link; then rm -- "$link"; fi
remove_owned
sync --file-system /etc/ /usr/local/
