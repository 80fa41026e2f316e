# The flag with which a brick syncs each write to a shard. A new file or folder inherits it from its folder. Only a
# service that release 0.3 has started needs it.
# shellcheck disable=SC2034 # the scripts use the variables

has_flag() { flags=$(lsattr -d -- "$1") && case ${flags%% *} in *S*) ;; *) false ;; esac; }

# is_covered BRICK FOLDER: whether the folder has the flag, or will get it.
is_covered() { if [ -d "$1/$2" ]; then has_flag "$1/$2"; else has_flag "$1"; fi; }

# syncs_shards BRICK: the image's own folder gets the flag last, and so shows that all shards have it.
syncs_shards() { is_covered "$1" .shard && is_covered "$1" .bricklayer-image; }

