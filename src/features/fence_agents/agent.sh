#!/bin/sh
# bricklayer: the fence agent for smart plugs.
exec /usr/local/lib/bricklayer/plug fence "$@"
