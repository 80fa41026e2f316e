# release-hold: removes a policy-rc.d that bricklayer created, so that services can start again.
set -eu
if grep -qsx '# bricklayer: hold' /usr/sbin/policy-rc.d; then rm -f /usr/sbin/policy-rc.d; fi
