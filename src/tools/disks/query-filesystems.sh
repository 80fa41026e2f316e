# query-filesystems: prints the room for the state and the logs of daemons.
set -eu
room=$(df -k --output=size,avail,itotal,iavail,target -- /var/lib /var/log)
printf '%s\n' "$room" | awk -v OFS='\t' '
  # A later mount hides an earlier one.
  NR == FNR { options[$2] = "," $4 ","; next }
  FNR > 1 && !seen[$5]++ {
    print "system", $5, $1, $2, ($3 + 0 ? $4 : "-"), (options[$5] ~ /,(ro|emergency_ro),/ ? "ro" : "rw")
  }
' /proc/self/mounts -
