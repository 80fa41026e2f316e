# The names of all databases that accept connections, each as a URI, in which no character has a special meaning.
# shellcheck disable=SC2034 # the scripts use the variable
all_databases="select 'postgresql:///' || regexp_replace(encode(namesend(datname), 'hex'), '(..)', '%\\1', 'g')
  from pg_database where datallowconn"
