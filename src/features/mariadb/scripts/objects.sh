# Compares the users and databases of the server with the file `objects`. No name in it has a quote or a space.
# shellcheck disable=SC2154 # see server.sh

# This role has no rights. It marks the accounts that bricklayer may remove.
mark=bricklayer_managed
marked="select user, host from mysql.roles_mapping where role = '$mark' and admin_option = 'N'"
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

compare_databases() {
  objects database | while read -r database owner; do
    unless "select 1 from information_schema.schemata where schema_name = '$database'" "database $database" \
      "create database if not exists \`$database\`;"
    # In a grant, `_` stands for any character.
    pattern=$(echo "$database" | sed 's/_/\\\\_/g')
    owners="from mysql.db where db = if(@@lower_case_table_names, lower('$pattern'), '$pattern')
      and concat(select_priv, insert_priv, update_priv, delete_priv, create_priv, drop_priv, event_priv) = 'YYYYYYY'"
    printf '%s\n' "select 'database $database', concat('revoke all on \`$pattern\`.* from ', quote(user), '@', quote(host), ';')
      $owners and user != '$owner' and (user, host) in ($marked);"
    echo "$accounts" | grep . | while read -r user host; do
      if [ "$user" != "$owner" ] || [ ! -e "$server_folder/passwords/$user" ]; then continue; fi
      unless "select 1 $owners and user = '$user' and host = '$host'" "database $database" \
        "grant all on \`$pattern\`.* to '$user'@'$host';"
    done
  done
}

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
  # The list of definers opens every table.
  printf '%s\n' 'delimiter //' "if exists (select 1 $former) then select case
    when binary concat(user, '@', host) not in ($definers select '')
      then concat('user ', user, '\\tdrop user ', quote(user), '@', quote(host), ';')
    when $is_chosen false
      then concat('account ', user, '@', host, ' (first give its views, triggers and routines another definer)\\tdo 0;')
    else concat('user ', user, '\\talter user ', quote(user), '@', quote(host), ' account lock;') end $former;
  end if //"
}

# Prints a line for each difference: the object, and the statements that correct it.
differences() {
  [ -s "$server_folder/objects" ] || fail "$server_folder/objects is missing"
  accounts=$(wanted_accounts) || return
  queries=$(compare_accounts && compare_databases && compare_former_accounts)
  printf '%s\n' "$queries" | sql
}

