
# classify HOURS DAILY WEEKLY MONTHLY VERIFIES NOW: reads a catalog, and prints `FATE LABEL TYPE ENDED` for each backup:
#
#   recent    It is kept, and so is the archive after it.
#   single    It is kept as the state of one moment.
#   expired   It can be removed.
#
# If the last backups may be damaged, a line `good` names the last good one. With a NOW of 0, ages count from the last
# backup, so nothing expires while no backups are made.
classify() {
  awk -v OFS='\t' -v hours="$1" -v daily="$2" -v weekly="$3" -v monthly="$4" -v verifies="$5" -v now="$6" '
    # Years that begin in March have their leap day at the end. This holds until 2100.
    function month_of(days,   year) {
      days += 671
      year = int((4 * days + 3) / 1461)
      return 12 * year + int((5 * (days - int(1461 * year / 4)) + 2) / 153)
    }
    function keep(at) { is_single[at] = is_single[full[at]] = 1 }
    function keep_last_of_each(period, count, only_full,   at, seen) {
      for (at = n; at > 0 && count > 0; at--) {
        if (is_bad[at] || period[at] == seen || (only_full && full[at] != at)) continue
        keep(at)
        seen = period[at]
        count--
      }
    }
    $1 == "backup" {
      n++
      label[n] = $2; type[n] = $3; ended[n] = $5; timeline[n] = "x" $7; archive[n] = $9
      day[n] = int($5 / 86400); week[n] = int((day[n] + 3) / 7); month[n] = month_of(day[n])
      full[n] = $3 == "diff" || $3 == "incr" ? full[n - 1] : n
      is_bad[n] = $8 == "damaged" || $8 == "failed"
      # Damage that only a verification finds can be in every backup that was not verified.
      if ($8 == "verified" || $8 == "restored") { verified = n; is_suspect = 0 }
      if ($8 == "failed") { good = verified; is_suspect = 1 }
      if (!is_bad[n] && !is_suspect) good = n
    }
    END {
      if (now < ended[n]) now = ended[n]
      first = 1
      for (at = 1; at <= good; at++) if (!is_bad[at] && ended[at] <= now - hours * 3600) first = full[at]
      # pgBackRest removes the archive of all lower timelines, to which a cancelled restore returns.
      for (at = first; at <= n; at++) {
        while (first > 1 && archive[at] == archive[first] && timeline[at] < timeline[first]) first = full[first - 1]
      }
      keep_last_of_each(day, daily, 0)
      keep_last_of_each(week, weekly, 1)
      keep_last_of_each(month, monthly, 1)
      # Of the snapshots, only the first verified one after a failure gets a tag, so it would stay for good.
      if (verifies && verified && type[verified] != "snapshot") keep(verified)
      for (at = 1; at <= n; at++) {
        # With the archive, one differential backup a day restores the same times as many.
        is_spare = type[at] == "diff" && type[at + 1] == "diff" && day[at] == day[at + 1] && at < good &&
          at != verified && !is_bad[at + 1] && !is_single[at] && ended[at] < now - 2 * 86400
        print (at >= first && !is_spare ? "recent" : is_single[at] ? "single" : "expired"), label[at], type[at], ended[at]
      }
      if (good < n) print "good", (good ? label[good] : "-")
    }'
}
