# query-changes RESOURCE UNIT: prints what the running program needs in order to use its current files.
# shellcheck disable=SC2154 # see run.sh
for action in restart reload; do
  [ -s "$notes.$action" ] || continue
  run=$(current_run)
  if [ "$run" = any ] || [ "$(cat -- "$notes.$action")" = "$run" ]; then
    echo "$action"
    exit
  fi
done
echo nothing
