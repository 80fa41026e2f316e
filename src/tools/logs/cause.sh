# cause: prints the line of a log that best explains a failure: the first error, or else the last line.
cause() {
  tr -d '\000-\010\013-\037' | awk '
    NF { last = $0; text = tolower($0) }
    !first && text ~ /error|emerg|fatal|fail|denied|cannot|can.t|unable/ && text !~ /warn|\[note/ { first = last }
    END { if (last) print substr(first ? first : last, 1, 400) }'
}

