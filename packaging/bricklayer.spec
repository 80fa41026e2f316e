# The RPM. `packaging/build` prepares its files in `staged_root`, and defines that macro and `package_version`.

# The files must stay the same as in the Debian package: do not strip, compress or add any.
%global __os_install_post %{nil}
%global _build_id_links none

Name: bricklayer
Version: %{package_version}
Release: 1
Summary: Declarative operator for highly available services on GlusterFS
License: MIT OR Apache-2.0
Requires: openssh-clients
AutoReq: no

%description
bricklayer builds and maintains highly available services on two or more Linux
machines, without shared storage. A cluster is described in one YAML file.
bricklayer compares it with the machines over SSH and corrects what differs.
GlusterFS keeps a copy of the files on each machine, and Pacemaker starts the
services on another machine when one fails.

%install
cp -a "%{staged_root}/." "%{buildroot}"

%preun
# The argument is the number of installed versions that are left.
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
  systemctl --no-reload disable --now bricklayer.service || :
  systemctl stop 'bricklayer@*.service' || :
  systemctl --no-reload disable bricklayer@.service || :
fi

%postun
if [ "$1" != 0 ] && [ -d /run/systemd/system ]; then
  systemctl daemon-reload || :
  systemctl try-restart bricklayer.service 'bricklayer@*.service' || :
fi

%files
%dir /etc/bricklayer
/usr/bin/bricklayer
/usr/lib/bricklayer
/usr/lib/systemd/system/*
/usr/share/bash-completion/completions/*
/usr/share/doc/bricklayer
/usr/share/fish/vendor_completions.d/*
/usr/share/man/man1/*
/usr/share/zsh/*/_bricklayer
