# install-node-agent FOLDER: installs the agent from standard input, which has a line with its SHA-256, and then the
# program in Base64. The name of FOLDER is its version.
set -eu
umask 022
if [ "$(agent_state "$1")" = complete ]; then exit; fi
draft=${1%/*}/.draft
rm -rf -- "$draft"
trap 'rm -rf -- "$draft"' EXIT
mkdir -p -- "$draft"
cd -- "$draft"
cat >input
if ! tail -n +2 input | base64 -d >bricklayer-agent ||
  [ "$(sha256sum <bricklayer-agent | cut -c 1-64)" != "$(head -n 1 input)" ]; then
  echo 'the agent was cut off on its way' >&2
  exit 75
fi
rm input
chmod 755 bricklayer-agent
if ! version=$(./bricklayer-agent version 2>&1); then
  echo "the agent does not run on this node: ${version:-it ends with an error}" >&2
  exit 1
fi
[ "$version" = "${1##*/}" ] || { echo "the agent has the version $version instead of ${1##*/}" >&2 && exit 1; }
cksum <bricklayer-agent >CKSUM
sync -- bricklayer-agent CKSUM
# A damaged folder can be in use, and must keep its lock. So only its files are replaced.
mkdir -p -- "$1"
mv -f -- bricklayer-agent CKSUM "$1"
sync -- "$1" "${1%/*}" "${1%/*/*}" "${1%/*/*/*}"
prune_runtimes "${1%/*}" "$1"
