# query-usage BRICK: prints the KiB that the files of a brick take.
set -eu
# `.glusterfs` has a second link to each file. A file that vanishes meanwhile makes du fail, but not its total.
du -skx --exclude=.glusterfs -- "$1/" | cut -f 1
