# query-runtime FOLDER: prints `complete` if this version of the Python package has all files as they were installed,
# or `uncompiled` if the node has got another Python since.
if cd -- "$1" && sha256sum --check --status SHA256SUMS; then
  if [ "$(readlink -f /usr/bin/python3)" = "$(cat INTERPRETER)" ]; then echo complete; else echo uncompiled; fi
fi 2>/dev/null
