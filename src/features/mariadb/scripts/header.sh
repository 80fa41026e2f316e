#!/bin/sh
# bricklayer: control-mariadb SERVICE ACTION: starts a MariaDB server, and gives it its users, databases and certificate.
set -eu
export LC_ALL=C
cd /

