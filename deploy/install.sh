#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Installs, upgrades or removes an archive of Orlop. If it is interrupted, the same command completes the work:
# PREFIX/share/orlop/installed.files lists each file before it is installed, and installed.sha256 is written last.
set -eu
export LC_ALL=C
user_path=$PATH PATH=$PATH:/usr/sbin:/sbin
umask 022

usage() {
    cat <<'END'
Usage: install.sh [OPTIONS] FILE|URL     install or upgrade; containers keep running
       install.sh --remove [--purge]     stop all containers and remove Orlop

  --prefix DIR     default: /usr/local for root, otherwise ~/.local
  --sha256 HEX     the archive's checksum (default: from SHA256SUMS beside it)
  --public-key FILE
                   require SHA256SUMS.sig beside it, signed with this SSH key;
                   later upgrades require the same key
  --dependencies   install the distribution's packages for builds, routes and backups
  --microvm        also install QEMU, and the guest kernel from beside the archive
  --no-start       do not enable, start or restart the service
  --purge          also delete /var/lib/orlop, including all volumes

Exit codes: 1 failure, 2 usage, 3 wrong or missing checksum or signature,
4 unsupported host, 5 Orlop is installed as a package, 7 needs root.
END
}
fail() { # CODE TEXT
    printf 'install.sh: %s\n' "$2" >&2
    exit "$1"
}
has() { command -v "$1" >/dev/null; }
is_root() { [ "$(id -u)" = 0 ]; }
systemd_runs() { [ -d /run/systemd/system ]; }
is_node() { [ -e "$1/libexec/orlop/orlop-keeper" ]; } # PREFIX
release_field() { sed -n "s/^$1=//p" "$new/share/orlop/release"; }

# Copied from lib/ to /etc, because systemd and NetworkManager do not search every prefix.
system_files='systemd/system/orlop.service systemd/system/orlop-drain.service systemd/network/05-orlop.network
    systemd/networkd.conf.d/50-orlop.conf NetworkManager/conf.d/50-orlop.conf'

parse_arguments() {
    prefix='' source='' checksum='' public_key='' remove='' purge='' dependencies='' microvm='' start=1 unverified_sums=''
    while [ $# -gt 0 ]; do
        case $1 in --prefix | --sha256 | --public-key) [ -n "${2-}" ] || fail 2 "$1 needs a value" ;; esac
        case $1 in
        --prefix) prefix=$2 && shift ;;
        --sha256) checksum=$2 && shift ;;
        --public-key) public_key=$2 && shift ;;
        --dependencies) dependencies=1 ;;
        --microvm) dependencies=1 microvm=1 ;;
        --no-start) start= ;;
        --remove) remove=1 ;;
        --purge) purge=1 ;;
        -h | --help) usage && exit ;;
        -*) fail 2 "unknown option $1; see --help" ;;
        *) [ -z "$source" ] || fail 2 "specify only one archive" && source=$1 ;;
        esac
        shift
    done
    case $remove,$purge,$source in 1,, | 1,1, | ,,?*) ;; *) usage >&2 && exit 2 ;; esac
    if is_root; then : "${prefix:=/usr/local}"; else : "${prefix:=$HOME/.local}"; fi
    case $prefix in /?*) prefix=${prefix%/} ;; *) fail 2 "--prefix must be an absolute path other than /" ;; esac
    case $microvm,$prefix in ,* | 1,/usr/local | 1,/usr) ;; *) fail 2 "--microvm needs the prefix /usr/local or /usr" ;; esac
    record=$prefix/share/orlop/installed work=$prefix/.orlop-install new=$prefix/.orlop-install/new
    [ -n "$public_key" ] || [ ! -e "$record.pub" ] || public_key=$record.pub
}

lock_prefix() {
    mkdir -p "$prefix" 2>/dev/null && [ -w "$prefix" ] || fail 7 "cannot write to $prefix: run as root, or use --prefix"
    exec 9<"$prefix"
    flock -n 9 || { echo "waiting for another installer" && flock 9; }
    trap 'rm -rf "$work"' EXIT
    trap 'exit 1' HUP INT PIPE TERM
    rm -rf "$work"
    mkdir -m 700 "$work"
}

# --- Verification

fetch() { # FILE|URL DESTINATION
    case $1 in
    http://* | https://*)
        if has curl; then
            curl -fsSLg --proto-redir "=https,${1%%:*}" --connect-timeout 30 --speed-time 60 -o "$2" "$1"
        elif has wget; then
            wget -q -O "$2" "$1"
        else
            fail 4 "downloads need curl or wget"
        fi
        ;;
    *) [ -f "${1#file://}" ] && cat <"${1#file://}" >"$2" ;;
    esac
}

verify_signature() { # FILE
    has ssh-keygen || fail 4 "checking the signature needs ssh-keygen: install the OpenSSH client"
    [ -r "$public_key" ] || fail 2 "cannot read the public key $public_key"
    tr -d '\r' <"$public_key" | sed -En 's/^(ssh|ecdsa|sk)-/builder &/p' >"$work/signers"
    [ -s "$work/signers" ] || fail 2 "$public_key contains no SSH public key"
    fetch "${location%"$name"}SHA256SUMS.sig" "$work/signature" || fail 3 "cannot read the signature: put SHA256SUMS.sig beside $name, signed with $public_key"
    ssh-keygen -Y verify -f "$work/signers" -I builder -n orlop-release -s "$work/signature" <"$1" >/dev/null ||
        fail 3 "wrong signature: SHA256SUMS was changed, or not signed with $public_key; nothing was installed"
    echo "the release's signature is valid"
}

# Writes lines "HEX NAME". Only once, so that the archive and the guest kernel are from the same release.
fetch_checksums() {
    [ ! -e "$work/sums" ] || return 0
    fetch "${location%"$name"}SHA256SUMS" "$work/raw" || return
    if [ -n "$public_key" ]; then verify_signature "$work/raw"; else unverified_sums=1; fi
    { tr -d '*\r\357\273\277' <"$work/raw" && echo; } >"$work/sums"
}

verify() { # FILE NAME CHECKSUM
    actual=$(sha256sum <"$1" | cut -d ' ' -f 1)
    [ "$actual" = "$(echo "$3" | tr A-F a-f)" ] || fail 3 "wrong checksum: $2 has $actual, expected $3; nothing was installed"
}

fetch_and_verify() {
    location=${source%%\?*}
    name=${location##*/}
    case $checksum,$source in ,http://*) fail 3 "a checksum from an http:// URL cannot be trusted: use https:// or --sha256" ;; esac
    case $microvm,$source in 1,http://*) fail 3 "the guest kernel's checksum from an http:// URL cannot be trusted: use https://" ;; esac
    fetch "$source" "$work/archive" || fail 1 "cannot read $name"
    [ -z "$checksum" ] || verify "$work/archive" "$name" "$checksum"
    if [ -z "$checksum" ] || [ -n "$public_key" ]; then
        hint=', or use --sha256'
        [ -z "$public_key" ] || hint=", signed with $public_key"
        fetch_checksums || fail 3 "cannot verify $name: put SHA256SUMS beside it$hint"
        checksum=$(while read -r sum file; do [ "$file" != "$name" ] || echo "$sum"; done <"$work/sums")
        [ -n "$checksum" ] || fail 3 "cannot verify $name: SHA256SUMS does not list it"
        verify "$work/archive" "$name" "$checksum"
    fi
    checksum=$actual
}

# The kernel joins the archive's files, so that it is recorded, replaced and removed with them.
unpack_kernel() {
    [ "$(uname -m)" = x86_64 ] || fail 4 "micro-VMs need an x86-64 host"
    fetch_checksums || fail 3 "cannot verify the guest kernel: put SHA256SUMS beside $name"
    line=$(grep -E ' orlop-kernel_[^ /]*_amd64\.tar\.gz$' "$work/sums") && [ "$(echo "$line" | wc -l)" = 1 ] ||
        fail 3 "SHA256SUMS must list one guest kernel, orlop-kernel_VERSION_amd64.tar.gz"
    fetch "${location%"$name"}${line##* }" "$work/kernel" || fail 1 "cannot read ${line##* }"
    verify "$work/kernel" "${line##* }" "${line%% *}"
    tar -xzof "$work/kernel" -C "$new" --strip-components=1 || fail 1 "cannot unpack ${line##* }"
    echo "$actual" >"$new/lib/orlop/kernel/archive.sha256" # for `orlop node upgrade`
}

keep_kernel() {
    grep -sE '^\./(lib/orlop/|share/doc/orlop-)kernel/' "$record.files" >"$work/kept" || return 0
    echo "keeping the installed guest kernel; --microvm upgrades it"
    while read -r file; do
        [ -e "$prefix/$file" ] || continue
        mkdir -p "$new/${file%/*}"
        cp -p "$prefix/$file" "$new/$file"
    done <"$work/kept"
}

# Running bin/orlop would not be enough: the daemons and their libraries may need a newer glibc than it does.
check_glibc() {
    needed=$(release_field glibc) present=$(getconf GNU_LIBC_VERSION 2>/dev/null | sed -n 's/^glibc //p')
    [ -n "$present" ] || return 0 # musl, or a host without getconf
    [ "$(printf '%s\n' "$needed" "$present" | sort -t . -k 1,1n -k 2,2n | head -n 1)" = "$needed" ] ||
        fail 4 "$name needs glibc $needed or later, but this host has $present; nothing was installed. A release built on Debian 12 needs only 2.34"
}

unpack() {
    mkdir "$new"
    tar -xzof "$work/archive" -C "$new" --strip-components=1 || fail 1 "cannot unpack $name"
    [ -f "$new/share/orlop/release" ] || fail 1 "$name is not an archive of Orlop"
    [ "$(uname -sm)" = "Linux $(release_field machine)" ] ||
        fail 4 "$name is for Linux $(release_field machine), but this host is $(uname -sm)"
    check_glibc
    output=$("$new/bin/orlop" --help 2>&1) ||
        fail 4 "Orlop does not run here; it needs glibc $(release_field glibc) or later: $(echo "$output" | head -n 1)"
}

# --- The host

has_any() { # NAME|PATH...
    for file; do
        case $file in /*) [ ! -e "$file" ] ;; *) ! has "$file" ;; esac || return 0
    done
    return 1
}
has_libnftables() { has_any /usr/lib*/libnftables.so.1 /usr/lib/*/libnftables.so.1 || ldconfig -p 2>/dev/null | grep -qF libnftables.so.1; }

is_wanted() { # PROGRAM that is missing
    case $1 in
    netavark) # Buildah needs it from 1.35. Distributions with an older one may not have the package.
        case $(buildah --version 2>/dev/null) in "" | "buildah version 1."[12][0-9].* | "buildah version 1.3"[0-4].*) return 1 ;; esac
        ;;
    haproxy) # The package would restart an HAProxy that was installed elsewhere by hand.
        ! has_any /etc/haproxy/haproxy.cfg /etc/systemd/system/haproxy.service
        ;;
    esac
}

missing_packages() {
    sed '/^#/d; s/ *| */|/g' "$new/share/orlop/programs" | while IFS='|' read -r program _ group _ _ apt dnf zypper pacman _ files; do
        case $group,$microvm in required,* | default,* | microvm,1) ;; *) continue ;; esac
        # shellcheck disable=SC2086 # a list of patterns
        if has_any $files || ! is_wanted "$program"; then continue; fi
        case $manager in dnf) echo "$dnf" ;; zypper) echo "$zypper" ;; pacman) echo "$pacman" ;; *) echo "$apt" ;; esac
    done
}

# As packaging/apt-get-wait, because this file is also published alone.
apt_get_wait() {
    for attempt in $(seq 900); do
        { errors=$(LC_ALL=C apt-get "$@" 2>&1 >&3) && code=0 || code=$?; } 3>&1
        lock=$(printf '%s\n' "$errors" | sed -n 's/^E: Could not get lock //p')
        [ -n "$lock" ] || break
        [ "$attempt" != 1 ] || echo "waiting up to 30 minutes for another package manager to release $lock" >&2
        sleep 2
    done
    [ -z "$errors" ] || printf '%s\n' "$errors" >&2
    return "$code"
}

install_packages() {
    [ $# -gt 0 ] || return 0
    echo "installing packages: $*"
    case $manager in
    apt-get)
        export DEBIAN_FRONTEND=noninteractive
        # dpkg first completes an installation that was interrupted.
        dpkg --configure -a || true
        apt_get_wait -qq update && apt_get_wait -qq install --no-install-recommends "$@"
        ;;
    dnf) dnf -qy --setopt=strict=0 install "$@" ;;
    zypper) zypper -qn install "$@" ;;
    pacman) pacman -S --needed --noconfirm "$@" ;;
    *) false ;;
    esac </dev/null 9<&- && return
    # A node without access to a mirror must still be able to upgrade.
    if [ -e "$record.files" ]; then
        echo "install.sh: warning: cannot install these packages: $*" >&2
        return 1
    fi
    [ -n "$manager" ] || fail 4 "no known package manager; install these packages yourself: $*"
    fail 1 "cannot install these packages: $*"
}

install_dependencies() {
    [ -e "$new/share/orlop/programs" ] || { echo "install.sh: warning: $name lists no dependencies; its own install.sh knows them" >&2 && return; }
    # zypper can come with an apt-get wrapper.
    for manager in zypper apt-get dnf pacman ''; do ! has "$manager" || break; done
    had_haproxy=$(command -v haproxy || true)
    # The second pass knows the version of Buildah.
    # shellcheck disable=SC2046 # a list of words
    for _ in 1 2; do install_packages $(missing_packages) || break; done
    # dnf skips a package that no repository has.
    skipped=$(missing_packages | xargs)
    [ "$manager" != dnf ] || [ -z "$skipped" ] ||
        echo "install.sh: warning: no enabled repository has these packages: $skipped; 'orlop doctor' says which features need them" >&2
    # Orlop runs its own HAProxy processes, so the service that came with the package is not needed.
    if [ -z "$had_haproxy" ] && has haproxy && has systemctl; then
        systemctl --quiet disable haproxy.service || true
        if systemd_runs; then systemctl stop haproxy.service || true; fi
    fi
}

refuse_package() {
    if dpkg-query -S /usr/bin/orlop >/dev/null 2>&1 || { [ -e /usr/bin/orlop ] && rpm -q orlop >/dev/null 2>&1; }; then
        fail 5 "Orlop is installed as a .deb or .rpm: use the package manager to upgrade or remove it"
    fi
}

prepare_node() {
    is_root || fail 7 "installing a node needs root; the orlop-client archive does not"
    case $prefix in *[!A-Za-z0-9/._+-]*) fail 2 "a node's prefix may contain only letters, digits and /._+-" ;; esac
    refuse_package
    if [ -n "$microvm" ]; then unpack_kernel; else keep_kernel; fi
    [ -z "$dependencies" ] || install_dependencies
    has_libnftables || fail 4 "libnftables.so.1 is missing: install the package nftables, or use --dependencies"
    sed -i "s|\([=: ]\)/usr/|\1$prefix/|g" "$new"/lib/systemd/system/*.service
}

configure_node() {
    if has groupadd; then groupadd -f --system orlop; fi
    # Renamed files keep the SELinux label of the directory where they were unpacked.
    if has restorecon; then restorecon -R "$prefix/bin/orlop" "$prefix/lib/orlop" "$prefix/libexec/orlop"; fi
    systemd_runs || [ -d /etc/systemd/system ] || return 0
    for file in $system_files; do
        mkdir -p "/etc/${file%/*}"
        cp "$prefix/lib/$file" "/etc/$file.new"
        mv -f "/etc/$file.new" "/etc/$file"
    done
    if systemd_runs; then systemctl daemon-reload; fi
}

# The service counts as started before its agent has registered the node, which the user's next command may need.
await_registration() {
    for _ in $(seq 600); do
        [ -z "$("$prefix/bin/orlop" node ls -q 2>/dev/null 9<&-)" ] || return 0
        sleep 0.2
    done
    fail 1 "the node has not become ready: see 'journalctl -u orlop' and 'orlop doctor'"
}

start_node() { # start|restart
    if systemd_runs; then
        old_state=$(ls -A /var/lib/orlop 2>/dev/null || true)
        systemctl --quiet enable orlop.service
        systemctl "$1" orlop.service || fail 1 "the service did not start: see 'journalctl -u orlop' and 'orlop doctor'"
        # A node that has run before is registered, and its cluster may have no leader at the moment.
        [ -n "$old_state" ] || await_registration
    else
        echo "systemd is not running: start Orlop with 'orlop dev --detach', after 'orlop dev --stop --keep' if this is an upgrade"
    fi
}

# --- Files

delete_files() { # reads paths relative to the prefix
    (cd "$prefix" && tr '\n' '\0' | xargs -0 rm -f)
}

# Running programs keep their old files, because each new file is renamed into place.
install_files() {
    (cd "$new" && find . -type f) >"$work/files"
    mkdir -p "${record%/*}"
    rm -f "$record.sha256"
    touch "$record.files"
    sort -u "$work/files" "$record.files" >"$work/both"
    sync -f "$work"
    mv -f "$work/both" "$record.files"
    for part in lib libexec share bin; do
        sed -n "s|^\./\($part\(/.*\)\{0,1\}\)/[^/]*\$|\1|p" "$work/files" | sort -u | while read -r dir; do
            mkdir -p "$prefix/$dir"
            find "$new/$dir" -maxdepth 1 -type f -print0 | xargs -0 mv -f -t "$prefix/$dir"
        done
    done
    grep -vxFf "$work/files" "$record.files" | delete_files
    mv -f "$work/files" "$record.files"
}

store_public_keys() {
    mkdir -p "${record%/*}"
    cut -d ' ' -f 2- "$work/signers" >"$work/keys"
    sync "$work/keys"
    mv -f "$work/keys" "$record.pub"
}

install_orlop() {
    lock_prefix
    fetch_and_verify
    unpack
    if is_node "$new"; then
        prepare_node
    elif [ -n "$microvm" ]; then
        fail 2 "--microvm needs the full archive"
    elif is_node "$prefix"; then
        fail 1 "$prefix has a node's installation, which includes the client; use the full archive or another --prefix"
    fi
    [ -z "$public_key" ] || store_public_keys
    version=$(release_field version) action=start
    [ -z "$microvm" ] || action=restart # Orlop looks for QEMU only when it starts
    if [ "$(cat "$record.sha256" 2>/dev/null)" != "$checksum" ] || ! is_intact; then
        install_files
        action=restart
    fi
    if is_node "$prefix"; then
        configure_node
        [ -z "$start" ] || start_node $action
    fi
    echo "$checksum" >"$record.sha256"
    print_summary
}

print_summary() {
    echo "Orlop $version is installed in $prefix"
    [ -z "$unverified_sums" ] || echo "the release's signature was not checked; to check it, pass its builder's SSH key with --public-key FILE"
    echo "system updates do not reach the libraries that Orlop bundles, such as OpenSSL: upgrade Orlop to update them"
    case :$user_path: in *:"$prefix/bin":*) ;; *) echo "add $prefix/bin to your PATH${SUDO_USER:+, and to secure_path in /etc/sudoers}" ;; esac
}

is_intact() {
    (cd "$new" && find . -type f -exec sha256sum {} +) | (cd "$prefix" && sha256sum -c) >/dev/null 2>&1
}

remove_node() {
    is_root || fail 7 "removing a node needs root"
    if systemd_runs && [ -e /etc/systemd/system/orlop.service ]; then systemctl --quiet disable --now orlop.service; fi
    # Stopping the service leaves the containers running. bin/orlop is installed last and deleted first.
    if [ -e "$prefix/bin/orlop" ] && [ -d "${ORLOP_RUN_DIR:-/run/orlop}" ]; then
        "$prefix/bin/orlop" dev --stop --timeout 60 9<&- || fail 1 "cannot stop the containers; no files were removed"
    fi
    for file in $system_files; do rm -f "/etc/$file"; done
    if systemd_runs; then systemctl daemon-reload; fi
    if [ -n "$purge" ]; then
        ! grep -Eq ' (/var/lib|/run)/orlop/' /proc/self/mounts || fail 1 "unmount the file systems below /var/lib/orlop and /run/orlop first"
        for dir in /var/lib/orlop /run/orlop; do
            [ ! -d $dir ] || find $dir/ -xdev -mindepth 1 -delete
            rmdir $dir 2>/dev/null || true # it may be a mount point
        done
        groupdel orlop 2>/dev/null || true
    elif [ -d /var/lib/orlop ]; then
        echo "apps, images and volumes remain in /var/lib/orlop"
    fi
}

remove_orlop() {
    if [ ! -e "$record.files" ]; then
        refuse_package
        fail 1 "Orlop is not installed in $prefix; specify --prefix"
    fi
    lock_prefix
    if is_node "$prefix"; then remove_node; fi
    rm -f "$record.sha256" "$prefix/bin/orlop"
    grep -vxF ./share/orlop/install.sh "$record.files" | delete_files
    rm -f "$record.pub" "$record.files" "$prefix/share/orlop/install.sh"
    for dir in lib/orlop libexec/orlop share/orlop share/doc/orlop share/doc/orlop-kernel; do
        find "$prefix/$dir" -depth -type d -exec rmdir {} + 2>/dev/null || true # keeps files that others have added
    done
    echo "Orlop is removed from $prefix"
}

# Nothing runs before this point, so a truncated download of the script does no harm.
parse_arguments "$@"
[ "$(uname -s)" = Linux ] || fail 4 "this installer is for Linux; for macOS, see \"Install the client\" in the manual"
for program in tar gzip sha256sum flock find xargs; do has $program || fail 4 "$program is missing: install it first"; done
if [ -n "$remove" ]; then remove_orlop; else install_orlop; fi
