# query-tls: prints the authorities and certificates of this node, and where GlusterFS uses TLS.
# shellcheck disable=SC2154 # see files.sh
set -eu
print_records
links | while read -r link target; do
  if [ "$(readlink -- "$link")" = "$target" ]; then continue; fi
  if [ -e "$link" ] || [ -L "$link" ]; then row foreign "$link"; else row unlinked "$link"; fi
  # The agent's library for TLS has no other types of keys.
  if [ "${link##*.}" = pem ] && text=$(openssl x509 -noout -text -in "$link" 2>/dev/null); then
    case $text in
      *'Key Algorithm: ED25519'* | *'NIST CURVE: P-256'* | *'NIST CURVE: P-384'*) ;;
      *'Key Algorithm: rsaEncryption'*'Key: (2048 bit)'* | *'Key Algorithm: rsaEncryption'*'Key: (3072 bit)'*) ;;
      *'Key Algorithm: rsaEncryption'*'Key: (4096 bit)'*) ;;
      *) row unfit "$link" ;;
    esac
  fi
done
if [ -e "$secure_access" ]; then row management on; fi
if [ -e "$switch_file" ]; then row switch "$(cat -- "$switch_file")"; fi
for info in /var/lib/glusterd/vols/*/info; do
  [ -e "$info" ] || continue
  volume=${info%/info} state=stopped
  if grep -qx status=1 "$info"; then state=started; fi
  row volume "${volume##*/}" "$(sed -n 's/^version=//p' "$info")" "$state" "$(volume_mode "${volume##*/}")"
done
