# cannot_close_sockets: whether the kernel is known to lack what `ss --kill` needs. That command fails silently.
cannot_close_sockets() {
  { cat -- "/boot/config-$(uname -r)" || gzip -cd /proc/config.gz; } 2>/dev/null |
    grep -q '^# CONFIG_INET_DIAG_DESTROY is not set'
}
