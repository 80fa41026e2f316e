# query-controls: prints what the node has of the controls.
# shellcheck disable=SC2154 # see files.sh
set -eu
row() { printf '%s\t%s\n' "$@"; }
# rows KIND PROGRAM...: a row for each line that the program prints.
rows() {
  kind=$1
  shift
  lines=$("$@")
  [ -z "$lines" ] || printf '%s\n' "$lines" | sed "s/^/$kind	/"
}

# sudo removes the variable.
port=${SSH_CONNECTION:-$(sshd -T 2>/dev/null | sed -n '/^port /{p;q}')}
port=${port:-22}
row machine "$(uname -m)" login "${SUDO_USER:-root} ${port##* }"
for file in /etc/ssh/ssh_host_*_key.pub; do
  if [ -s "$file" ]; then row host "$(cut -d ' ' -f 1,2 -- "$file")"; fi
done
[ -d "$controls" ] || exit 0
cd -- "$controls"
set -- versions/*
if [ -e "$1" ]; then
  rows version cut -f 1-8 -- "$@"
  cut -f 2,9 -- "$@" | awk '$2 != "-" { print "secrets\t" $1 }'
fi
if [ -e current/bricklayer.yaml ] && [ -e spec/bricklayer.yaml ]; then
  current=$(readlink current)
  row current "${current##*/}"
  cmp -s current/bricklayer.yaml spec/bricklayer.yaml || row unapplied bricklayer.yaml
  rows unapplied find spec -name '*.unapplied' -printf '%P\n'
fi
if build=$("$binary" identify 2>/dev/null); then row binary "$build"; fi
if [ -e offered ]; then rows offered cat offered; fi
if [ -e site ]; then
  rows site cat site
  file=$(authorized_keys)
  if [ -e "$file" ]; then rows trusts sed -n "${peer_lines}p" -- "$file"; fi
fi
if [ -e known_hosts ]; then rows knows cat known_hosts; fi
for file in key key.next; do
  if [ -e "$file" ] && key=$(ssh-keygen -y -P '' -f "$file" 2>/dev/null); then row "${file#*.}" "${key% }"; fi
done
for file in password page.pem; do
  if [ -s "$file" ]; then row has "$file"; fi
done
if needs_link; then has_own_link; else ! has_own_link; fi && row has command
read -r now _ </proc/uptime
for file in /run/bricklayer/operators/*; do
  if { read -r expiry <"$file"; } 2>/dev/null && [ "$expiry" -gt "${now%.*}" ]; then
    file=${file##*/}
    row operator "${file%%:*}"
  fi
done
grep -hs -e '^unreachable	' -e '^page	' /run/bricklayer-watch/report /run/bricklayer-watch/page || :
