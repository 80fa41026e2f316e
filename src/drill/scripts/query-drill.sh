# query-drill: prints the clock of this node, and the writes that were acknowledged to its client.
set -eu
folder=/var/lib/bricklayer/drill
printf 'clock\t%s\n' "$(date +%s%3N)"
if command -v nft >/dev/null; then echo nft; fi
if [ -s "$folder/service" ]; then echo begun; fi
if [ -s "$folder/error" ]; then printf 'error\t%s\n' "$(head -n 1 "$folder/error" | tr '\t' ' ')"; fi
[ -e "$folder/log" ] || exit 0
awk -v OFS='\t' '
  function flush() { if (series) print "writes", series, first, last, from, to }
  !/^s[0-9]+ [0-9]+ [0-9]+$/ || length($3) != 13 { next }
  $1 != series || $2 != last + 1 || $3 - to > 200 { flush(); series = $1; first = $2; from = $3 }
  { last = $2; to = $3 }
  END { flush() }' "$folder/log"
