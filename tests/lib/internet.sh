# Sourced after node.sh: a network namespace that stands in for the LAN (192.168.77.2) and the internet (11.0.0.0/24).
# It is the node's only neighbour and name server, and has no route to anywhere else. DNS queries are logged in $queries.
# shellcheck shell=bash
queries=${test_dir:?}/queries
outside() { nsenter --net="$test_dir/outside" "$@"; }
test_cleanup() {
    [ -z "${internet_pid-}" ] || { kill "$internet_pid" && wait "$internet_pid"; }
    ip link del lan
    conntrack -D -s 192.168.77.1 -d 192.168.77.2 >/dev/null 2>&1 # the forwarded DNS queries
    umount "$test_dir/outside" /etc/resolv.conf
}
echo "nameserver 192.168.77.2" >"$test_dir/resolv.conf"
touch "$test_dir/outside"
unshare --net="$test_dir/outside" ip link set lo up &&
    mount --bind "$test_dir/resolv.conf" /etc/resolv.conf &&
    ip link add lan type veth peer name eth0 netns "$test_dir/outside" &&
    outside ip -batch - <<<$'address add 192.168.77.2/24 dev eth0\nlink set eth0 up\naddress add 11.0.0.1/24 dev lo' &&
    ip -batch - <<<$'address add 192.168.77.1/24 dev lan\nlink set lan up\nroute add 11.0.0.0/24 via 192.168.77.2' ||
    fail "cannot set up the outside network"
nsenter --net="$test_dir/outside" python3 "${test_root:?}/tests/lib/internet.py" >"$queries" &
internet_pid=$!
wait_until 30 grep -qx ready "$queries" || fail "the outside servers do not start"

# Adds IPv6 to the LAN (fd77::2) and the internet (2a00::1 to 2a00::3). The test must route the latter.
internet_enable_ipv6() {
    printf 'address add %s dev eth0 nodad\n' fd77::2/64 2a00::{1,2,3} | outside ip -batch - &&
        ip address add fd77::1/64 dev lan nodad || fail "cannot add IPv6 to the outside network"
}
