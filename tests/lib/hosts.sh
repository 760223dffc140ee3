# Sourced after cluster.sh: machines that have only sshd, and a laptop whose user is not root.
#
#   laptop_new; host_new 1; laptop orlop node add ann@192.0.2.1
#
# Each has its own /etc, /usr and /run, so users and installations never reach this machine. Users of a host: root, ann
# (has sudo), bob (has nothing) and gil (is in the group orlop). The laptop is machine 9.
# shellcheck shell=bash disable=SC2154 # variables of cluster.sh
sshd_files=$test_root/build/sshd
[ -d "$sshd_files" ] || { echo "SKIP: tests/lib/sshd has not fetched sshd"; exit 77; }
for program in ssh buildah crun slirp4netns git kmod restic /usr/sbin/haproxy; do
    command -v $program >/dev/null || { echo "SKIP: $program is not installed"; exit 77; }
done
laptop_home=$test_dir/laptop laptop_uid=61001
declare -A sshd_of
chmod 711 "$test_dir"

private_system() { # N
    machine_on "$1"
    on "$1" bash -es "$sshd_files" "$test_dir" <<'END' || fail "no private system for machine $1"
mount -t tmpfs -o mode=755 run /run
for dir in etc usr; do
    mkdir -p /run/$dir/{upper,work}
    mount -t overlay -o "lowerdir=$1/$dir:/$dir,upperdir=/run/$dir/upper,workdir=/run/$dir/work" overlay /$dir
done
mount -t tmpfs -o mode=755 local /usr/local
mkdir /run/sshd /run/root /usr/local/bin
rm -rf /usr/bin/orlop /etc/resolv.conf /etc/ssh/ssh_config
touch /etc/resolv.conf
echo "127.0.0.1 localhost $HOSTNAME" >/etc/hosts
printf '%s::%s:/bin/sh\n' root:x:0:0 /run/root ann:x:61001:61001 "$2/laptop" bob:x:61002:61002 / gil:x:61003:61003 / \
    sshd:x:61004:61004 / nobody:x:65534:65534 / >/etc/passwd
printf '%s:*:19000::::::\n' root ann bob gil >/etc/shadow
printf '%s\n' root:x:0: orlop:x:61005:gil >/etc/group
printf '%s\n' 'Defaults env_keep += "ORLOP_*"' 'ann ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers
END
}

laptop() {
    on 9 setpriv --reuid $laptop_uid --regid $laptop_uid --clear-groups \
        env -i HOME="$laptop_home" PWD="$PWD" TMPDIR="$laptop_home/tmp" PATH="$laptop_home/.local/bin:/usr/bin:/bin" "$@"
}
laptop_new() {
    private_system 9
    on 9 rm /usr/bin/buildah
    install -d -o $laptop_uid "$laptop_home"
    cd "$laptop_home" || exit 1
    laptop mkdir -p .ssh tmp .local/bin
    laptop ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519 || fail ssh-keygen
    printf '%s\n' "Include $test_dir/ssh_faults" 'BatchMode yes' 'KexAlgorithms curve25519-sha256' >.ssh/config
}

host_new() { # N
    local dir=$test_dir/$1
    private_system "$1"
    ssh-keygen -q -t ed25519 -N '' -f "$dir/host_key"
    cat >"$dir/sshd_config" <<END
HostKey $dir/host_key
AuthorizedKeysFile $laptop_home/.ssh/id_ed25519.pub
StrictModes no
DisableForwarding yes
PidFile $dir/sshd.pid
SetEnv ORLOP_RUN_DIR=$dir/run ORLOP_STATE_DIR=$dir/state ORLOP_TEST_BOOT_ID=${boot_id[$1]}
END
    echo "$(address "$1") $(<"$dir/host_key.pub")" >>"$laptop_home/.ssh/known_hosts"
    sshd_start "$1"
}
sshd_start() {
    local dir=$test_dir/$1
    on "$1" /usr/sbin/sshd -f "$dir/sshd_config" -E "$dir/sshd.log" && wait_until 20 test -s "$dir/sshd.pid" || fail "sshd: $(<"$dir/sshd.log")"
    sshd_of[$1]=$(<"$dir/sshd.pid")
}
sshd_stop() {
    kill "${sshd_of[$1]}" && wait_until 20 test ! -e "$test_dir/$1/sshd.pid"
    unset "sshd_of[$1]"
}
test_cleanup() { sshd_stop_all; }
sshd_stop_all() {
    local m
    for m in "${!sshd_of[@]}"; do sshd_stop "$m"; done
}

# descendants PID NAME: the processes below PID that are called NAME.
descendants() {
    local child
    for child in $(pgrep -P "$1"); do
        [ "$(cat "/proc/$child/comm" 2>/dev/null)" != "$2" ] || echo "$child"
        descendants "$child" "$2"
    done
}
cut_connections_of() { descendants "$1" ssh | xargs -r kill -9 2>/dev/null; } # PID
with_ssh_option() { # OPTION COMMAND...
    local code=0
    echo "$1" >"$test_dir/ssh_faults"
    "${@:2}" || code=$?
    rm "$test_dir/ssh_faults"
    return $code
}
# cut_after BYTES COMMAND...: each SSH connection breaks once the laptop has sent that much.
cut_after() {
    with_ssh_option "ProxyCommand bash -c 'exec 3<>/dev/tcp/%h/%p; cat <&3 & stdbuf -o0 head -c $1 >&3; kill \$! 2>&-'" "${@:2}"
}
laptop_traffic() { ip -j -s link show m9 | jq '.[0].stats64 | .rx.bytes + .tx.bytes'; } # in both directions
on_unknown_host() { with_ssh_option 'UserKnownHostsFile /dev/null' "$@"; }

# These two write to the laptop's home directory. The site's base image is imported, because there is no registry.
release_new() { ORLOP_BUILD=$ORLOP_BUILD "$test_root/deploy/package" --fast --formats archive,client "$laptop_home" >/dev/null || fail deploy/package; }
site_new() {
    laptop orlop image import - busybox <"$images/busybox.tar" >/dev/null || fail "image import"
    mkdir site && echo hello >site/index.html
    printf 'FROM busybox\nCOPY index.html /www/\nCMD ["httpd", "-f", "-h", "/www"]\n' >site/Dockerfile
    echo 'services: {web: {build: ., ports: ["8080:80"], stop_signal: SIGKILL, deploy: {mode: global}}}' >site/compose.yaml
}
site_responds() { [ "$(laptop curl -sm 10 "http://$(address "$1"):8080/")" = hello ]; } # N
