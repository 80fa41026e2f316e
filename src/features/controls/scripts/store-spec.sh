# store-spec [NAME]: adds or replaces the versions on standard input, and makes NAME the current one.
# shellcheck disable=SC2154 # see files.sh
set -eu
mkdir -p -- "${controls%/*}"
umask 077
mkdir -p -- "$controls/versions"
cd -- "$controls"
chmod 700 .
[ -e format ] || echo 1 | put "$controls/format" 0600
while IFS= read -r line; do
  name=$(printf '%s\n' "$line" | cut -f 2)
  # A version that loses its secrets must not leave them here.
  for folder in unpacked/*; do
    if [ "$folder" = "unpacked/$name" ] && [ "$folder" != "$(readlink current)" ]; then rm -rf -- "$folder"; fi
  done
  printf '%s\n' "$line" | put "$controls/versions/${name##*/}" 0600
done
sync -- . ..
[ $# -gt 0 ] || exit 0

# update_copy PATH: an edit that nobody has applied stays, unless the new version changes the same file.
update_copy() {
  if [ -e "spec/$1" ]; then
    if cmp -s -- "spec/$1" "$new/$1" || cmp -s -- "current/$1" "$new/$1"; then return; fi
    cmp -s -- "spec/$1" "current/$1" || cp --backup=numbered -T -- "spec/$1" "spec/$1.unapplied"
  fi
  put "$controls/spec/$1" 0600 <"$new/$1"
}

new=unpacked/$1 old=$(readlink current || echo none)
files=$(cut -f 10- -- "versions/$1")
printf '%s\n' "$files" | tr '\t' '\n' | while read -r path text; do
  path=$(printf %s "$path" | base64 -d)
  printf %s "$text" | base64 -d >/dev/null
  mkdir -p -- "$(dirname -- "$new/$path")" "$(dirname -- "spec/$path")"
  printf %s "$text" | base64 -d | put "$controls/$new/$path" 0600
  (update_copy "$path")
done
if [ -d "$old" ]; then
  find "$old" -type f -printf '%P\n' | while IFS= read -r path; do
    if [ ! -e "$new/$path" ] && cmp -s -- "$old/$path" "spec/$path"; then rm -- "spec/$path"; fi
  done
fi
sync --file-system .
ln -sfn -- "$new" .current
mv -fT .current current
sync .
# The running `watch` still reads the previous version.
for folder in unpacked/*; do
  if [ "$folder" != "$new" ] && [ "$folder" != "$old" ]; then rm -rf -- "$folder"; fi
done
