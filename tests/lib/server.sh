# Sourced after hosts.sh: the guest of `tests/vm/image --server`, which ORLOP_VM_IMAGE names, at 192.0.2.1. Its user is ann.
# The test's test_cleanup must call server_stop.
# shellcheck shell=bash disable=SC2154 # variables of cluster.sh and hosts.sh
server_processes=()

on_server() { laptop ssh -n -o ConnectTimeout=120 -o ServerAliveInterval=40 ann@192.0.2.1 "$@"; }

# Gives the laptop the guest's keys, for any name of the guest.
server_trust() {
    cp "$ORLOP_VM_IMAGE/ssh_key" "$laptop_home/.ssh/id_ed25519" && rm "$laptop_home/.ssh/id_ed25519.pub"
    echo "* $(<"$ORLOP_VM_IMAGE/ssh_host_ed25519_key.pub")" >"$laptop_home/.ssh/known_hosts"
    chown -R "$laptop_uid" "$laptop_home/.ssh"
}

# server_start DIRECTORY: for its disk and console. When the guest reboots, QEMU either resets the processor or exits, and must
# then be started again.
server_start() {
    ip tuntap add server mode tap && ip link set server master lan up || fail "cannot create the guest's interface"
    busybox httpd -f -p 192.0.2.254:3142 -h "$ORLOP_VM_IMAGE/repository" &
    server_processes=($!)
    for boot in 1 2; do
        "$test_root/tests/vm/qemu" "$1/disk" "$1/console-$boot.log" 10000 \
            -netdev tap,id=lan,ifname=server,script=no,downscript=no -device virtio-net-device,netdev=lan -device virtio-rng-device
    done &
    server_processes+=($!)
    wait_until 120 on_server true || fail "the guest does not boot: $(tail "$1"/console-*.log)"
}

server_stop() {
    [ ${#server_processes[@]} != 0 ] || return 0
    kill "${server_processes[@]}"
    wait "${server_processes[@]}"
    ip link delete server
}
