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
  objects account | while read -r user host; do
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
    objects account | while read -r user host; do
      if [ "$user" != "$owner" ] || [ ! -e "$server_folder/passwords/$user" ]; then continue; fi
      unless "select 1 $owners and user = '$user' and host = '$host'" "database $database" \
        "grant all on \`$pattern\`.* to '$user'@'$host';"
    done
  done
}

# A view or a trigger fails without the account that has defined it, so such an account is only locked.
compare_former_accounts() {
  former="from mysql.global_priv where (user, host) in ($marked) and not ($is_locked)
    and concat(user, ' ', host) not in ($(objects account | sed "s/.*/'&',/") '')"
  definers=$(printf 'select binary definer from information_schema.%s union ' views triggers routines events)
  # The list of definers opens every table.
  printf '%s\n' 'delimiter //' "if exists (select 1 $former) then
    select concat('user ', user), if(binary concat(user, '@', host) in ($definers select ''),
      concat('alter user ', quote(user), '@', quote(host), ' account lock;'),
      concat('drop user ', quote(user), '@', quote(host), ';')) $former;
  end if //"
}

# Prints a line for each difference: the object, and the statements that correct it.
differences() {
  [ -s "$server_folder/objects" ] || fail "$server_folder/objects is missing"
  queries=$(compare_accounts && compare_databases && compare_former_accounts)
  printf '%s\n' "$queries" | sql
}

