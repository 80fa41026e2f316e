# query-lockstep-support: prints what this node lacks for the lockstep daemon, or nothing. Until nftables is installed,
# it can only tell from the version of the kernel.
set -u
cgroups=/sys/fs/cgroup
if [ -d "$cgroups/unified" ]; then cgroups=$cgroups/unified; fi
if [ ! -e "$cgroups/cgroup.procs" ]; then
  echo 'cgroup v2'
elif ! printf '5.13\n%s\n' "$(uname -r)" | sort -CV; then
  echo 'Linux 5.13 or later'
elif cannot_close_sockets; then
  echo 'the kernel option CONFIG_INET_DIAG_DESTROY'
elif command -v nft >/dev/null && ! nft --check -f - 2>/dev/null <<RULES; then
table inet bricklayer-check { chain output {
type nat hook output priority -100;
tcp dport 24007 socket cgroupv2 level 1 "${cgroups#/sys/fs/cgroup}/system.slice" redirect
}; }
RULES
  # shellcheck disable=SC2016 # these are quotes for people
  echo 'the nftables expressions `socket cgroupv2` and `redirect`'
fi
