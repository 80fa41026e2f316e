# write-cib-secret PATH MODE: writes standard input to a file in Pacemaker's store of secrets, with its checksum. PATH
# ends with RESOURCE/PARAMETER.
set -eu
umask 077
secret=$(cat && echo .)
secret=${secret%.}
# Pacemaker removes white space at the end.
value=$(printf %s "$secret" | sed -z 's/[[:space:]]*$//')
mkdir -p -- "${1%/*}"
# The value goes last, because it shows that both files are written. An agent fails while they do not match.
printf %s "$value" | md5sum | cut -d ' ' -f 1 | put "$1.sign.new" "$2" root:root
printf %s "$secret" | put "$1.new" "$2" root:root
mv -f -- "$1.sign.new" "$1.sign"
mv -f -- "$1.new" "$1"
sync -- "${1%/*}"

# The fencer keeps the first value that it has read, until the resource changes in the CIB.
resource=${1%/*}
resource=${resource##*/}
if cibadmin --query --xpath "//primitive[@id='$resource'][@class='stonith']" >/dev/null 2>&1; then
  crm_resource --resource "$resource" --meta --set-parameter "new-secret-$$" --parameter-value 1 >/dev/null
  crm_resource --resource "$resource" --meta --delete-parameter "new-secret-$$" >/dev/null
fi
