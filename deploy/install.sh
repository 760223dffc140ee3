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
  --dependencies   install the distribution's packages for networking and builds
  --no-start       do not enable, start or restart the service
  --purge          also delete /var/lib/orlop, including all volumes

Exit codes: 1 failure, 2 usage, 3 wrong or missing checksum, 4 unsupported host,
5 Orlop is installed as a package, 7 needs root.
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
    prefix='' source='' checksum='' remove='' purge='' dependencies='' start=1
    while [ $# -gt 0 ]; do
        case $1 in --prefix | --sha256) [ -n "${2-}" ] || fail 2 "$1 needs a value" ;; esac
        case $1 in
        --prefix) prefix=$2 && shift ;;
        --sha256) checksum=$2 && shift ;;
        --dependencies) dependencies=1 ;;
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
    record=$prefix/share/orlop/installed work=$prefix/.orlop-install new=$prefix/.orlop-install/new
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

fetch_and_verify() {
    location=${source%%\?*}
    name=${location##*/}
    case $checksum,$source in ,http://*) fail 3 "a checksum from an http:// URL cannot be trusted: use https:// or --sha256" ;; esac
    fetch "$source" "$work/archive" || fail 1 "cannot read $name"
    if [ -z "$checksum" ]; then
        fetch "${location%"$name"}SHA256SUMS" "$work/sums" || fail 3 "cannot verify $name: put SHA256SUMS beside it, or use --sha256"
        checksum=$({ tr -d '\r\357\273\277' <"$work/sums" && echo; } | while read -r sum file; do
            if [ "${file#\*}" = "$name" ]; then echo "$sum"; fi
        done)
        [ -n "$checksum" ] || fail 3 "cannot verify $name: SHA256SUMS does not list it"
    fi
    checksum=$(echo "$checksum" | tr A-F a-f)
    actual=$(sha256sum <"$work/archive" | cut -d ' ' -f 1)
    [ "$actual" = "$checksum" ] || fail 3 "wrong checksum: $name has $actual, expected $checksum; nothing was installed"
}

unpack() {
    mkdir "$new"
    tar -xzof "$work/archive" -C "$new" --strip-components=1 || fail 1 "cannot unpack $name"
    [ -f "$new/share/orlop/release" ] || fail 1 "$name is not an archive of Orlop"
    [ "$(uname -sm)" = "Linux $(release_field machine)" ] ||
        fail 4 "$name is for Linux $(release_field machine), but this host is $(uname -sm)"
    output=$("$new/bin/orlop" --help 2>&1) ||
        fail 4 "Orlop does not run here; it needs glibc $(release_field glibc) or later: $(echo "$output" | head -n 1)"
}

# --- The host

any_exists() {
    for path; do [ ! -e "$path" ] || return 0; done
    return 1
}
has_libnftables() { any_exists /usr/lib*/libnftables.so.1 /usr/lib/*/libnftables.so.1 || ldconfig -p 2>/dev/null | grep -qF libnftables.so.1; }

# Since 1.35, Buildah needs netavark even for the host's network, but Debian's package accepts the CNI plugins instead.
# Distributions with an older Buildah may not have that package.
lacks_netavark() {
    ! any_exists /usr/lib*/podman/netavark /usr/local/lib*/podman/netavark || return 1
    case $(buildah --version 2>/dev/null) in
    "" | "buildah version 1."[12][0-9].* | "buildah version 1.3"[0-4].*) return 1 ;;
    esac
}

install_dependencies() {
    set --
    has_libnftables || set -- nftables
    any_exists /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/ca-bundle.pem || set -- "$@" ca-certificates
    for program in kmod buildah crun slirp4netns git; do has $program || set -- "$@" $program; done
    if ! has ip; then
        if has dnf && ! has apt-get; then set -- "$@" iproute; else set -- "$@" iproute2; fi
    fi
    install_packages "$@"
    if lacks_netavark; then install_packages netavark; fi
}

install_packages() {
    [ $# -gt 0 ] || return 0
    echo "installing packages: $*"
    if has apt-get; then
        export DEBIAN_FRONTEND=noninteractive
        # dpkg first completes an installation that was interrupted.
        dpkg --configure -a || true
        apt-get -qq update && apt-get -qq -o DPkg::Lock::Timeout=300 install --no-install-recommends "$@"
    elif has dnf; then
        dnf -qy --setopt=strict=0 install "$@"
    elif has zypper; then
        zypper -qn install "$@"
    elif has pacman; then
        pacman -S --needed --noconfirm "$@"
    else
        fail 4 "no known package manager; install these packages yourself: $*"
    fi </dev/null 9<&- || fail 1 "cannot install these packages: $*"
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

start_node() { # start|restart
    if systemd_runs; then
        systemctl --quiet enable orlop.service
        systemctl "$1" orlop.service || fail 1 "the service did not start: see 'journalctl -u orlop' and 'orlop doctor'"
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

install_orlop() {
    lock_prefix
    fetch_and_verify
    unpack
    if is_node "$new"; then
        prepare_node
    elif is_node "$prefix"; then
        fail 1 "$prefix has a node's installation, which includes the client; use the full archive or another --prefix"
    fi
    version=$(release_field version) action=start
    if [ "$(cat "$record.sha256" 2>/dev/null)" != "$checksum" ] || ! is_intact; then
        install_files
        action=restart
    fi
    if is_node "$prefix"; then
        configure_node
        [ -z "$start" ] || start_node $action
    fi
    echo "$checksum" >"$record.sha256"
    echo "Orlop $version is installed in $prefix"
    case :$user_path: in *:"$prefix/bin":*) ;; *) echo "add $prefix/bin to your PATH" ;; esac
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
    rm -f "$record.files" "$prefix/share/orlop/install.sh"
    for dir in lib libexec share share/doc; do
        find "$prefix/$dir/orlop" -depth -type d -exec rmdir {} + 2>/dev/null || true # keeps files that others have added
    done
    echo "Orlop is removed from $prefix"
}

# Nothing runs before this point, so a truncated download of the script does no harm.
parse_arguments "$@"
for program in tar gzip sha256sum flock find xargs; do has $program || fail 4 "$program is missing: install it first"; done
if [ -n "$remove" ]; then remove_orlop; else install_orlop; fi
