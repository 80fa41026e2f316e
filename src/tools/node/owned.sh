# What features own on a node. Standard input has the lines `unit PATTERN` and `path PATTERN` of `installation.rs`.
owned=$(cat)

stop_owned() { printf '%s\n' "$owned" | sed -n 's/^unit //p' | xargs -r systemctl stop --; }

# owned_files: prints the listed files that exist, in the same order. The lease of the running command stays.
owned_files() {
  # shellcheck disable=SC2013 # patterns without spaces
  for path in $(printf '%s\n' "$owned" | sed -n 's/^path //p'); do
    case $path in /run/bricklayer/lease* | /run/bricklayer/lock | /run/bricklayer/step) continue ;; esac
    if [ -e "$path" ] || [ -L "$path" ]; then printf '%s\n' "$path"; fi
  done
}

remove_owned() {
  stop_owned
  owned_files | xargs -r -d '\n' rm -rf --one-file-system --
  systemctl daemon-reload
}

