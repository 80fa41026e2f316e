# The versions of the agent and of the Python package on a node. Each has a folder.

# runtime_state FOLDER: prints `complete` if all files are as they were installed, or `uncompiled` if the node has got
# another Python since.
runtime_state() (
  cd -- "$1" && sha256sum --check --status SHA256SUMS || exit 0
  if [ "$(readlink -f /usr/bin/python3)" = "$(cat INTERPRETER)" ]; then echo complete; else echo uncompiled; fi
) 2>/dev/null

# agent_state FOLDER: prints `complete` if the agent is as it was installed. Each plan runs this. A CRC finds damage, and
# is many times faster than SHA-256.
agent_state() (
  cd -- "$1" && [ -x bricklayer-agent ] && read -r sum <CKSUM || exit 0
  if [ "$(cksum <bricklayer-agent)" = "$sum" ]; then echo complete; fi
) 2>/dev/null

# prune_runtimes PARENT [KEPT]: removes the versions that no program beside PARENT names. A running program locks its own.
prune_runtimes() {
  for version in "$1"/*; do
    if [ ! -d "$version" ] || [ "$version" = "${2-}" ] || grep -qsF -d skip -- "$version" "${1%/*}"/*; then continue; fi
    flock --nonblock --conflict-exit-code 0 -- "$version" rm -rf -- "$version"
  done
}

