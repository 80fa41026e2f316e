# query-accounts KIND:NAME...: prints the users and groups of the node, and the users of systemd units.
set -eu
known=' '
entries() {
  while IFS=: read -r name _ rest || [ -n "$name" ]; do
    # NIS has lines that begin with a sign.
    case $name in '' | [+#-]*) continue ;; esac
    known="$known$1:$name "
    printf '%s\t%s:%s\n' "$1" "$name" "$rest"
  done
}
entries passwd </etc/passwd
entries group </etc/group
for key; do
  case $key in
    unit:*)
      settings=$(systemctl show -p User -p DynamicUser -- "${key#*:}")
      user=$(printf '%s\n' "$settings" | sed -n 's/^User=//p')
      case $settings:$user in *DynamicUser=yes* | *:) continue ;; esac
      printf 'unit\t%s:%s\n' "${key#*:}" "$user"
      key=passwd:$user
      ;;
  esac
  case $known in *" $key "*) continue ;; esac
  entry=$(getent -- "${key%%:*}" "${key#*:}") || [ $? -eq 2 ]
  printf '%s\n' "$entry" | entries "${key%%:*}"
done
