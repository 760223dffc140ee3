# The image for the sandbox template `base`, with what users of E2B's SDK expect: bash, sudo, git, curl, Python and the user `user`.
# shellcheck shell=sh disable=SC2034,SC2154 # deploy/images/build sources this file
# Libraries are named by their dependents; the rest of the closure is for package management.
base_programs="bash coreutils findutils grep sed tar gzip procps sudo git curl python3"
packages_base="$base_programs ca-certificates netbase $(
    # shellcheck disable=SC2086 # a list of words
    apt-cache depends --recurse --important $base_programs |
        grep -E '^(lib|python3|zlib)' | grep -Ev '^lib(perl|error-perl|gdbm|c6$|debconf|elogind|pam-runtime)|:' | sort -u
)"
layer_base() {
    mkdir -p "$1/home" "$1/etc/sudoers.d" "$1/etc/pam.d" "$1/etc/ssl/certs"
    accounts "$1"
    echo 'user:x:1000:1000::/home/user:/bin/bash' >>"$1/etc/passwd"
    echo 'user:x:1000:' >>"$1/etc/group"
    sed -i '/^root:/s|/bin/sh$|/bin/bash|' "$1/etc/passwd"
    echo 'user ALL=(ALL:ALL) NOPASSWD: ALL' >"$1/etc/sudoers.d/user"
    printf '%s required pam_permit.so\n' auth account session | tee "$1/etc/pam.d/sudo-i" >"$1/etc/pam.d/sudo"
    chmod 440 "$1/etc/sudoers" "$1/etc/sudoers.d/user"
    chmod 4755 "$1/usr/bin/sudo"
    cat "$1"/usr/share/ca-certificates/mozilla/*.crt >"$1/etc/ssl/certs/ca-certificates.crt"
    mkdir -p "$1/usr/lib/ssl"
    ln -sfn /etc/ssl/certs/ca-certificates.crt "$1/usr/lib/ssl/cert.pem"
    ln -s python3 "$1/usr/bin/python"
}
layer_home() { mkdir -p "$1/home/user"; }
owner_home=1000 root_home=./home/user
layers_base="common base home"
config_base="\"Env\":[\"$path\",\"LANG=C.UTF-8\"],\"Cmd\":[\"bash\"]"
