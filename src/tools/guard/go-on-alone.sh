# go-on-alone: starts glusterd although other replicas do not answer. The file `alone` is gone after a reboot.
set -eu
mkdir -p /run/bricklayer
: >/run/bricklayer/alone
systemctl start glusterd.service
