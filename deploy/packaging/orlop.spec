# deploy/package fills in the @NAMES@ and provides the finished build root.
%global _buildhost reproducible
%global use_source_date_epoch_as_buildtime 1
%global _build_id_links none
%global _binary_filedigest_algorithm 8

Name: orlop
Version: @VERSION@
Release: @RPM_RELEASE@
Summary: Deploys Compose files onto one machine or a cluster
License: Apache-2.0
Packager: @MAINTAINER@
# The bundled libraries must not satisfy the dependencies of other packages.
AutoReqProv: no
Requires: libc.so.6(GLIBC_@GLIBC@)(64bit), libnftables.so.1()(64bit), @REQUIRED@
Requires(post): /usr/sbin/groupadd
Recommends: @DEFAULT@
Suggests: @OPTIONAL@

%description
Orlop runs apps of several services, written as ordinary Compose files, in
containers of its own runtime, or in micro-VMs for untrusted tenants.
/usr/share/doc/orlop/NOTICES has the licences of the bundled libraries.

%post
groupadd -f --system orlop || :
if [ "$1" = 1 ] && command -v systemctl >/dev/null; then systemctl --quiet enable orlop.service || :; fi
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload
    if [ "$1" = 1 ]; then systemctl start orlop.service; else systemctl try-restart orlop.service; fi || :
fi

%preun
if [ "$1" = 0 ]; then
    if command -v systemctl >/dev/null; then systemctl --quiet disable orlop.service || :; fi
    if [ -d /run/systemd/system ]; then systemctl stop orlop.service || :; fi
    # Stopping the service leaves the containers running.
    /usr/bin/orlop dev --stop --timeout 60 || :
fi

%postun
if [ -d /run/systemd/system ]; then systemctl daemon-reload || :; fi

%files
%defattr(-,root,root,-)
/usr/bin/orlop
/usr/lib/orlop
/usr/lib/NetworkManager/conf.d/*
/usr/lib/systemd/*/*
/usr/libexec/orlop
/usr/share/bash-completion/completions/*
/usr/share/doc/orlop
/usr/share/fish/*/*
/usr/share/man/man1/*
/usr/share/orlop
/usr/share/zsh/*/*
