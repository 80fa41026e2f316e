# bench-files MOUNT PARENT ACTION ARGUMENT...: measures file access in two folders of its own, one on the volume at
# MOUNT and one below the local folder PARENT.
set -eu
mount=$1 local_folder=$2/bricklayer-bench volume_folder=$1/.bricklayer-bench action=$3
shift 3
files=1000

is_mounted() { has_service_files -M "$mount"; }

# enter SIDE: changes to the folder of a side. Users of the service may be able to replace it with a link.
enter() {
  folder=$local_folder
  if [ "$1" = replicated ]; then folder=$volume_folder; fi
  cd -P -- "$folder"
  if [ "$PWD" != "$(realpath -- "${folder%/*}/" | sed 's|/$||')/${folder##*/}" ] || [ "$(stat -c %u .)" != 0 ]; then
    echo "$folder was replaced" >&2
    exit 1
  fi
}

# fio_rate AMOUNT OPTION...: like per_second, without the time that fio needs to start. Fields 9 and 50 are the
# milliseconds of reading and writing.
fio_rate() {
  amount=$1
  shift
  result=$(fio --minimal --thread --name=bench --fallocate=none "$@") || return
  printf '%s\n' "$result" | awk -F';' -v amount="$amount" 'NF > 50 { print amount * 1000 / ($9 + $50 + !($9 + $50)) }'
}

write_small_files() { head -c "$((files * 4096))" /dev/urandom | split -a 4 -b 4096 - small/ && sync small/*; }

# workload NAME MIB TOOL
workload() {
  case $1/$3 in
    small-files/fio)
      fio_rate "$files" --directory=small --rw=write --bs=4k --filesize=4k --nrfiles="$files" --openfiles=1 \
        --create_on_open=1 --fsync_on_close=1
      ;;
    small-files/*) per_second "$files" write_small_files ;;
    list-directory/*) per_second "$files" ls -ln small ;;
    write-large-file/fio) fio_rate "$2" --filename=large --rw=write --bs=1M --size="$2M" --end_fsync=1 ;;
    write-large-file/*) per_second "$2" dd if=/dev/zero of=large bs=1M count="$2" conv=fsync status=none ;;
    read-large-file/fio) fio_rate "$2" --filename=large --rw=read --bs=1M --size="$2M" --direct=1 ;;
    read-large-file/*) per_second "$2" dd if=large bs=1M iflag=direct status=none ;;
  esac
}

# synced_writes SIDE: prints how many pages per second one process can overwrite and sync.
synced_writes() {
  enter "$1"
  dd if=/dev/zero of=pages bs=8k count=500 conv=fsync status=none &&
    per_second 500 dd if=/dev/zero of=pages bs=8k count=500 conv=notrunc oflag=dsync status=none
}

# round_trip HOST...: prints the milliseconds to the slowest host and back, as TCP has measured them, or `-`.
round_trip() {
  for host; do
    getent ahosts "$host" | awk '$2 == "STREAM" { print $1 }' | while read -r address; do ss -tin dst "[$address]"; done |
      sed -n 's/.* minrtt:\([0-9.]*\).*/\1/p' | sort -n | head -n 1
  done | sort -n | tail -n 1 | grep . || echo -
}

case $action in
  prepare)
    is_mounted || { echo "no volume is mounted at $mount" >&2 && exit 1; }
    mkdir -m 0711 -- "$local_folder" "$volume_folder"
    ;;
  latency)
    on_volume=$(synced_writes replicated)
    on_disk=$(synced_writes local)
    printf '%s\t%s\t%s\n' "$on_volume" "$on_disk" "$(round_trip "$@")"
    ;;
  measure)
    supervise "$mount" "$local_folder"
    enter "$1"
    shift
    if [ "$1" = small-files ]; then rm -rf small large && mkdir small; fi
    measure workload "$@"
    ;;
  clean)
    stop_measuring
    rm -rf --one-file-system -- "$local_folder"
    if is_mounted; then rm -rf --one-file-system -- "$volume_folder"; else echo elsewhere; fi
    ;;
esac
