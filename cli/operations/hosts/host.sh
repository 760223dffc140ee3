# SPDX-License-Identifier: Apache-2.0
# The steps of `orlop node add` and `orlop node upgrade` that run on the host, as root. host.c sends this script, its
# arguments and any files on the standard input. A step that has begun to change the host finishes even if the connection
# breaks, and the next step waits for it.
# shellcheck shell=sh
set -eu
export PATH="/usr/local/bin:$PATH:/usr/sbin:/sbin" ORLOP_CONTEXT=default LC_ALL=C
cd /
restart_pending=/run/orlop-restart.pending

fail() {
    echo "$*" >&2
    exit 1
}
has_systemd() { [ -d /run/systemd/system ]; }

step_probe() {
    echo "orlop-machine=$(uname -m)"
    getconf GNU_LIBC_VERSION 2>/dev/null | sed -n 's/^glibc /orlop-glibc=/p'
    [ ! -e /usr/bin/orlop ] || echo orlop-package=1
    has_systemd || echo orlop-no-systemd=1
    [ -e $restart_pending ] || echo "orlop-installed=$(cat /usr/local/share/orlop/installed.sha256 2>/dev/null)"
    ! grep -qs ^./lib/orlop/kernel/ /usr/local/share/orlop/installed.files || echo orlop-microvm=1
    echo "orlop-kernel=$(cat /usr/local/lib/orlop/kernel/archive.sha256 2>/dev/null)"
    sed 's/^/orlop-signing-key=/' /usr/local/share/orlop/installed.pub 2>/dev/null || true
    identity=${ORLOP_STATE_DIR:-/var/lib/orlop}/cluster/node.pem
    [ ! -e "$identity" ] || sed -n '/BEGIN CERTIFICATE/,/END CERTIFICATE/p' "$identity"
}

step_install() { # ARCHIVE_NAME KERNEL_NAME|"" CHECKSUMS SIGNATURE|"" PUBLIC_KEYS|""
    touch $restart_pending
    printf %s "$3" >"$work/SHA256SUMS"
    printf %s "$4" >"$work/SHA256SUMS.sig"
    printf %s "$5" >"$work/release.pub"
    sh "$work/install.sh" --prefix /usr/local --dependencies ${2:+--microvm} ${5:+--public-key "$work/release.pub"} "$work/$1"
    if ! has_systemd; then
        orlop dev --stop --keep
        step_start
    fi
    rm $restart_pending
}

step_start() {
    if has_systemd; then systemctl start orlop; else orlop dev --detach; fi || { orlop doctor || true; exit 1; }
}

check_and_start() {
    report=$(orlop doctor 2>&1) || fail "$report"
    step_start
}

step_restart() {
    if has_systemd; then systemctl stop orlop; else orlop dev --stop --keep; fi
    step_start
}

step_init() { # OPTION...
    check_and_start
    orlop init "$@" >/dev/null # prints tokens
}

step_join() { # TOKEN ARGUMENT...
    token=$1
    shift
    check_and_start
    echo "$token" | orlop join --token - "$@"
}

[ "$(uname -s)" = Linux ] || fail "nodes need Linux, but this host runs $(uname -s)"
for program in flock tar gzip sha256sum; do
    command -v $program >/dev/null || fail "$program is missing: install it first"
done
step=$1
shift
work=$(mktemp -d /var/tmp/orlop-setup-XXXXXX)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' HUP PIPE TERM
if [ "$step" = install ]; then # INSTALLER_BYTES ARCHIVE_BYTES KERNEL_BYTES ARGUMENT...
    dd bs=1 count="$1" of="$work/install.sh" 2>/dev/null
    cat >"$work/upload"
    [ "$(wc -c <"$work/upload")" -eq $(($2 + $3)) ] || fail "the upload is incomplete"
    head -c "$2" "$work/upload" >"$work/$4"
    [ -z "$5" ] || tail -c "$3" "$work/upload" >"$work/$5"
    shift 3
fi
(umask 077 && touch /run/orlop-setup.lock)
exec 9</run/orlop-setup.lock
flock 9
# The output goes to a file, because a write to a broken connection would end the step.
set +e
(set -e; "step_$step" "$@") </dev/null >"$work/output" 2>&1 9<&-
code=$?
if [ $code = 0 ]; then cat "$work/output"; else cat "$work/output" >&2; fi
exit $((code != 0))
