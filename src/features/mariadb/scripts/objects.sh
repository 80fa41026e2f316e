# Compares the users and databases of the server with the file `objects`. No name in it has a quote or a space.
# shellcheck disable=SC2154 # see server.sh

# This role has no rights. It marks the accounts that bricklayer may remove.
mark=bricklayer_managed
marked="select user, host from mysql.roles_mapping where role = '$mark' and admin_option = 'N'"
has_all="concat(select_priv, insert_priv, update_priv, delete_priv, create_priv, drop_priv, event_priv) = 'YYYYYYY'"
is_locked="json_extract(priv, '\$.account_locked') <=> 'true'"

objects() { sed -n "s/^$1 //p" "$server_folder/objects"; }

# unless QUERY OBJECT STATEMENTS
unless() { printf '%s\n' "select '$2', \"$3\" from dual where not exists ($1);"; }

compare_accounts() {
  echo "$accounts" | grep . | while read -r user host; do
    # `apply` may not have written it yet. That must not stop a failover for the other users.
    [ -e "$server_folder/passwords/$user" ] || continue
    hash=$(password_hash <"$server_folder/passwords/$user")
    account="'$user'@'$host'"
    login="$account identified by password '$hash'"
    unless "select 1 from mysql.global_priv where user = '$user' and host = '$host' and (user, host) in ($marked)
        and json_value(priv, '\$.authentication_string') = '$hash' and not ($is_locked)" "user $user" \
      "create role if not exists $mark; create user if not exists $login; alter user $login account unlock; grant $mark to $account;"
  done
}

# In a grant, `_` stands for any character.
pattern_of() { echo "$1" | sed 's/_/\\\\_/g'; }

# grants_on EXPRESSION: prints the part of a query that selects the grants with this pattern.
grants_on() { printf '%s\n' "from mysql.db g where g.db = if(@@lower_case_table_names, lower($1), $1)"; }

hosts_of() {
  if [ -e "$server_folder/passwords/$1" ]; then echo "$accounts" | awk -v user="$1" '$1 == user "" { print $2 }'; fi
}

compare_databases() {
  objects database | while read -r database owner; do
    unless "select 1 from information_schema.schemata where schema_name = '$database'" "database $database" \
      "create database if not exists \`$database\`;"
    pattern=$(pattern_of "$database")
    owners="$(grants_on "'$pattern'") and $has_all"
    printf '%s\n' "select 'database $database', concat('revoke all on \`$pattern\`.* from ', quote(user), '@', quote(host), ';')
      $owners and user != '$owner' and (user, host) in ($marked);"
    hosts_of "$owner" | while read -r host; do
      unless "select 1 $owners and user = '$owner' and host = '$host'" "database $database" \
        "grant all on \`$pattern\`.* to '$owner'@'$host';"
    done
  done
}

# compare_readers PRIVILEGE COLUMN PREFIX: the role PREFIX + DATABASE has no rights. It marks the accounts that have the
# privilege from bricklayer. A former owner has just lost all privileges.
compare_readers() {
  objects reader | while read -r database user; do
    pattern=$(pattern_of "$database") role="\`$3$database\`"
    hosts_of "$user" | while read -r host; do
      unless "select 1 $(grants_on "'$pattern'") and user = '$user' and host = '$host' and $2 = 'Y' and not $has_all" \
        "readers of database $database" \
        "create role if not exists $role; grant $role to '$user'@'$host'; grant $1 on \`$pattern\`.* to '$user'@'$host';"
    done
  done
}

# It takes the same arguments. To revoke a privilege that is gone would fail.
compare_former_readers() {
  database="substring(m.role, $((${#3} + 1)))" account="quote(m.user), '@', quote(m.host)"
  pattern="replace($database, '_', '\\\\_')"
  printf '%s\n' "select concat('readers of database ', $database), concat(
      if(exists (select 1 $(grants_on "$pattern") and g.user = m.user and g.host = m.host and $2 = 'Y' and not $has_all),
        concat('revoke $1 on \`', $pattern, '\`.* from ', $account, ';'), ''),
      'revoke \`', m.role, '\` from ', $account, ';')
    from mysql.roles_mapping m where left(m.role, ${#3}) = '$3' and m.admin_option = 'N' and m.host != ''
      and concat($database, ' ', m.user) not in ($(objects reader | sed "s/.*/'&',/") '');"
}

for_read_privileges() { "$1" select select_priv bricklayer_select_ && "$1" 'show view' show_view_priv bricklayer_view_; }

# is_within HOST HOST: prints the condition that the second of these expressions has all addresses of the first.
is_within() {
  echo "($1 like $2 or ($(mask "$1") >= $(mask "$2") and $(network "$1") & $(mask "$2") = $(network "$2")))"
}
mask() { echo "if($1 like '%/%', inet_aton(substring_index($1, '/', -1)), 4294967295)"; }
network() { echo "inet_aton(substring_index($1, '/', 1))"; }

# Prints the accounts of the spec, and the former ones within their networks, which MariaDB can still choose for a client.
wanted_accounts() {
  objects account | while read -r user host; do
    echo "select '$user $host'; select concat(user, ' ', host) from ($marked) m
      where user = '$user' and host != '$host' and host rlike '^[0-9a-f.:/%]+\$' and $(is_within host "'$host'");"
  done | sql
}

# A view or a trigger fails without the account that has defined it, so such an account is only locked. But of two
# networks, MariaDB chooses the one that comes last as text, and a lock on that would keep all clients out.
compare_former_accounts() {
  former="from mysql.global_priv where (user, host) in ($marked) and not ($is_locked)
    and concat(user, ' ', host) not in ($(echo "$accounts" | sed "s/.*/'&',/") '')"
  definers=$(printf 'select binary definer from information_schema.%s union ' views triggers routines events)
  is_chosen=$(objects account | grep / | while read -r user host; do
    echo "(user = '$user' and host like '%/%' and host > '$host' and $(is_within "'$host'" host)) or"
  done)
  # The sessions end unless the user still has another account.
  kill="if(user in ($(echo "$accounts" | sed "s/ .*//; s/.*/'&',/") ''), '', concat(' kill user ', quote(user), ';'))"
  # The list of definers opens every table.
  printf '%s\n' 'delimiter //' "if exists (select 1 $former) then select case
    when binary concat(user, '@', host) not in ($definers select '')
      then concat('user ', user, '\\tdrop user ', quote(user), '@', quote(host), ';', $kill)
    when $is_chosen false
      then concat('account ', user, '@', host, ' (first give its views, triggers and routines another definer)\\tdo 0;')
    else concat('user ', user, '\\talter user ', quote(user), '@', quote(host), ' account lock;', $kill) end $former;
  end if //"
}

# Prints a line for each difference: the object, and the statements that correct it.
differences() {
  [ -s "$server_folder/objects" ] || fail "$server_folder/objects is missing"
  accounts=$(wanted_accounts) || return
  queries=$(compare_accounts && for_read_privileges compare_former_readers && compare_databases &&
    for_read_privileges compare_readers && compare_former_accounts)
  printf '%s\n' "$queries" | sql
}

