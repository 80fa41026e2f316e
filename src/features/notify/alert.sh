#!/bin/sh
# bricklayer: Pacemaker runs this as hacluster for each event. It only wakes bricklayer-notify.service, so it needs no
# secret and waits for no server.
: >/run/crm/bricklayer-alert
