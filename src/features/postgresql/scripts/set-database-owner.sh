# set-database-owner USER BIN PORT DATABASE OWNER [LOCALE]: creates DATABASE if it does not exist, and sets its owner.
set -eu
# PostgreSQL 15 accepts any text as a locale of ICU.
if [ $# -gt 5 ]; then
  known=$(echo "select count(*) from pg_collation where collname = :'name'" | sql "$1" "$2" "$3" name="$6-x-icu")
  if [ "$known" = 0 ]; then
    echo "PostgreSQL has no locale $6: write a language, or a language and a country such as de-DE" >&2
    exit 1
  fi
fi
sql "$1" "$2" "$3" database="$4" owner="$5" locale="${6-}" <<'SQL'
select format('create database %I owner %I template template0', :'database', :'owner')
  || case :'locale' when '' then '' else format(' locale_provider icu icu_locale %L', :'locale') end
where not exists (select from pg_database where datname = :'database') \gexec
alter database :"database" owner to :"owner";
SQL
