#!/bin/bash
# A cluster across NAT. Each site has an nftables router; the LAN of cluster.sh is the internet.
#
#   site 11, a cloud with 1:1 NAT   m1 10.0.0.5 = 192.0.2.101, scheduler;  m4 10.0.0.6 = 192.0.2.104
#   site 12, another one            m2 10.0.0.5 = 192.0.2.102, scheduler
#   site 13, masquerading           m3 192.168.1.5; its public address changes
#   site 14, masquerading           m5 192.168.2.5; it cannot reach m3
#
# Needs WireGuard: tests/vm has it.
. "$(dirname "$0")/../../lib/paths.sh"
ip link add wg-there type wireguard 2>/dev/null || { echo "SKIP: this kernel has no WireGuard"; exit 77; }
ip link delete wg-there
site=([1]=11 [2]=12 [3]=13 [4]=11 [5]=14)
private=([1]=10.0.0.5 [2]=10.0.0.5 [3]=192.168.1.5 [4]=10.0.0.6 [5]=192.168.2.5)
routers=()
test_cleanup() {
    for r in "${routers[@]}"; do
        ip link delete "inside$r"
        ip link delete "site$r"
        machine_off "$r"
    done
}
router() { # SITE GATEWAY
    machine_on "$1"
    unset 'machines[-1]'
    routers+=("$1")
    ip link add "site$1" up type bridge && ip link add "inside$1" type veth peer name eth1 netns "${holder_of[$1]}" &&
        ip link set "inside$1" master "site$1" up &&
        on "$1" sh -ec "ip address add $2/24 dev eth1; ip link set eth1 up; sysctl -qw net.ipv4.ip_forward=1" &&
        on "$1" nft -f - <<'NFT' || fail "router $1"
table ip router {
    chain pre { type nat hook prerouting priority dstnat; }
    chain post { type nat hook postrouting priority srcnat; oifname eth0 masquerade fully-random; }
    chain input { type filter hook input priority filter; ct state new drop; }
    chain forward { type filter hook forward priority filter; iifname eth1 oifname eth1 meta l4proto udp drop; }
}
NFT
}
one_to_one() {
    local public=192.0.2.10$1
    on "${site[$1]}" sh -ec "ip address add $public/24 dev eth0
        nft insert rule ip router pre ip daddr $public dnat to ${private[$1]}
        nft insert rule ip router post ip saddr ${private[$1]} snat to $public" || fail "NAT for m$1"
}
plug_in() {
    machine_on "$1"
    ip link set "m$1" master "site${site[$1]}" &&
        on "$1" sh -ec "ip -4 address flush dev eth0; ip address add ${private[$1]}/24 dev eth0
            ip route replace default via ${private[$1]%.*}.1" || fail "network of m$1"
}
join_as() { # CODE N ROLE OPTION...
    plug_in "$2"
    token=$(on 1 orlop token create --role "$3" 2>/dev/null) || fail "token create"
    expect_code "$1" on "$2" orlop join 192.0.2.101 --token "$token" "${@:4}"
}
all="m1 m2 m3 m4"
check_mesh() {
    for m in 1 2 3 4; do
        wait_until 60 served_by $m "$all" || fail "requests from m$m $1: $(on 1 orlop status 2>&1)"
    done
    await_paths_ok
    echo "$SECONDS s: all containers reach each other $1"
}
link_is() { on 1 orlop node inspect "$1" | tr -d ' \n' | grep -qF "\"node\":\"$2\",\"endpoint\":\"$3\",\"encrypted\":true"; }
expect_link() { wait_until 60 link_is "$@" || fail "no link $*: $(on 1 orlop node inspect "$1")"; }

router 11 10.0.0.1
router 12 10.0.0.1
router 13 192.168.1.1
router 14 192.168.2.1
for m in 1 2 4; do one_to_one $m; done
plug_in 1
machine_boot 1
expect_code 0 on 1 orlop init --address 192.0.2.101
join_as 0 2 scheduler --address 192.0.2.102
join_as 0 3 node
join_as 0 4 node
mesh_up
check_mesh "at first"
expect_link m1 m2 192.0.2.102:7672
expect_link m1 m3 192.0.2.13:7672
expect_link m1 m4 10.0.0.6:7672
for client in "14 192.0.2.102" "1 10.0.0.5" "2 10.0.0.5" "1 10.0.0.6" "3 192.168.1.5"; do
    wait_until 30 port_served_by "${client% *}" "${client#* }" "$all" || fail "the published port: $client"
done
has_log() { on 1 orlop logs web | grep -q '| *m3$'; }
wait_until 30 has_log || fail "logs of m3: $(on 1 orlop logs web)"

cat >data.yaml <<'YAML'
name: data
services:
  db:
    image: busybox
    command: [sh, -c, "echo rows >/data/file; exec sleep infinity"]
    stop_signal: SIGKILL
    volumes: [data:/data]
    deploy: {placement: {constraints: [node.hostname == m3]}}
volumes: {data: {}}
YAML
expect_code 0 on 1 orlop -f data.yaml up --wait
expect_code 0 on 1 orlop -f data.yaml snapshot create --name one
expect_code 0 on 1 orlop -f data.yaml snapshot copy one m2

on 13 conntrack -D -p udp >/dev/null 2>&1 || fail "the router had no NAT mappings"
check_mesh "after the NAT mappings expired"
on 13 sh -ec "ip -4 address flush dev eth0; ip address add 192.0.2.113/24 dev eth0" || fail "new address"
expect_link m1 m3 192.0.2.113:7672
check_mesh "after a public address changed"
for rebooted in 3 1; do
    machine_kill $rebooted
    plug_in $rebooted
    machine_boot $rebooted
    check_mesh "after m$rebooted rebooted"
done

join_as 1 5 node --endpoint 192.0.2.14:40000
expect_match "two nodes behind masquerading" "m5 cannot reach node m3 at 192.0.2.113:7672 .*both nodes are behind NAT.* VPN" "$out"
await_problem "m3 cannot reach node m5 at 192.0.2.14:40000"
on 14 nft add rule ip router pre iifname eth0 udp dport 40000 dnat to 192.168.2.5:7672 || fail "port forwarding"
await_paths_ok
wait_until 60 served_by 3 "$all m5" || fail "requests through a forwarded port"
printf '192.0.2.14:40001\r\n' >5/state/cluster/endpoint
expect_link m1 m5 192.0.2.14:40001
