# query-host: prints what can keep this node from working in a cluster: its firewall, kernel, package manager, SELinux.
set -u

if systemctl --quiet is-active firewalld.service 2>/dev/null; then
  printf 'firewall\tfirewalld\n'
elif ufw status 2>/dev/null | grep -qx 'Status: active'; then
  printf 'firewall\tufw\n'
else
  nft list chains 2>/dev/null | awk '
    $1 == "table" { table = $2 " " $3 }
    $1 == "chain" { chain = $2 }
    /type filter hook input/ { print "chain\t" table " " chain }'
fi

if [ ! -c /dev/fuse ] && ! modinfo fuse >/dev/null 2>&1; then printf 'lacks\tfuse\n'; fi
if cannot_close_sockets; then printf 'lacks\tsocket-destroy\n'; fi
if [ "$(cat /sys/fs/selinux/enforce 2>/dev/null)" = 1 ]; then printf 'selinux\tenforcing\n'; fi

# /proc/locks names a file by its device and inode. Only the holder can also have the file open.
for file in /var/lib/dpkg/lock-frontend /var/lib/dpkg/lock; do
  inode=$(stat -c %i -- "$file" 2>/dev/null) || continue
  awk -v inode="$inode" '$2 != "->" && $6 ~ ":" inode "$" { print $5 }' /proc/locks | while read -r pid; do
    if [ -n "$(find "/proc/$pid/fd" -lname "$file" 2>/dev/null)" ]; then
      printf 'locked\t%s %s\n' "$pid" "$(tr -c 'A-Za-z0-9._\n-' _ <"/proc/$pid/comm")"
    fi
  done
done

# Only the stock repositories of Rocky, Alma and CentOS are known by name.
if command -v dnf >/dev/null && all=$(dnf --quiet repolist --all 2>/dev/null) &&
  printf '%s\n' "$all" | grep -q '^highavailability '; then
  for name in highavailability gluster; do
    printf '%s\n' "$all" | grep -q "^[^ ]*$name.* enabled\$" || printf 'repository\t%s\n' "$name"
  done
fi
