#!/bin/bash
# cluster_dual_stack.sh [4]: dual-stack networks across two nodes that have only IPv6, or with 4 an IPv4 overlay: VIPs,
# static addresses, published ports, tenants, a reboot, a node without IPv6, and the shop.
. "$(dirname "$0")/../../lib/cluster.sh"
. "$test_root/tests/lib/dual_stack.sh"
cluster_family=${1-6}
cluster_new 2 1
add_ipv6() {
    [ "$cluster_family" = 6 ] || on "$1" sh -ec "ip address add 2001:db8::$1/64 dev eth0 nodad; ip route add default via 2001:db8::254"
}
ip address replace 2001:db8::254/64 dev lan nodad && each add_ipv6 || fail "cannot add IPv6 addresses"
cd "$test_dir" || exit 1
options=(-p six)
app() { on 1 orlop "${options[@]}" "$@"; }
at() { echo "restart: always, deploy: {placement: {constraints: ['node.hostname == m$1']}}"; }
expect_code 0 on 1 orlop image import "$images/busybox.tar" busybox
cat >compose.yaml <<YAML
services:
$(service near "$(at 1), cap_add: [NET_ADMIN]")
$(service far "$(at 2), ports: ['8080:80']")
$(service fixed "$(at "\${FIXED_ON:-2}"), x-orlop: {egress: none}, networks: {default: {ipv6_address: 'fd00:6::6'}}")
$(service host "$(at 2), network_mode: host")
networks: {default: {enable_ipv6: true, ipam: {config: [{subnet: "fd00:6::/64"}]}}}
YAML
expect_code 0 app up --wait
# A node reconnects to report new addresses, which would interrupt an exec.
for node in 1 2; do eventually 2001:db8::$((3 - node)) on $node nft list set inet orlop machines6; done
sees_near() { fetch near "$(aaaa near "$1")" | grep -F "[$(address_of near)]"; }
to_near() { fetch fixed "$(address_of near)"; }
download() { inside near wget -qO- "$(url "$(aaaa near "$1")")large" | wc -c; }
connected() {
    for name in far tasks.far fixed tasks.fixed; do eventually ^fd00 sees_near $name; done
    for name in far fixed; do eventually ^300000$ download $name; done
    eventually ^fd00:6::6$ to_near
    for node in 1 2; do eventually ^2001:db8::254$ get 2001:db8::$node 8080; done
}
connected
near=$(address_of near) far=$(address_of far)
outside_fast_path() { fetch near "$far" >/dev/null && on 1 conntrack -D -s "$near" -d "$far"; }
eventually " 0 flow entries" outside_fast_path
eventually "1 packets received" inside near ping -c 1 -W 1 -s 4000 "$far"
eventually ^fd6f fetch host 2001:db8::1 8080 # through the other node, back to its own
eventually ^2001:db8::1$ fetch near 2001:db8::2

# A tenant reaches neither another network nor a node's own services, on any of its addresses.
targets=("$far" "$(address_of far 4)" "$near" "$(address_of near 4)" "$(aaaa near far)" fd00:6::6 2001:db8::2)
for family in 4 6; do drops_forged $family near "$(address_of fixed $family)" far; done
expect_code 0 on 1 orlop tenant create acme --isolation container
options=(--tenant acme -p guest -f guest.yaml)
guest() { printf '%s\n' services: "$(service a "$(at 1)")" "$(service b "$(at 2)")" "networks: {default: {enable_ipv6: true, $1}}" >guest.yaml; }
guest 'ipam: {config: [{subnet: "fd00:7::/64"}]}'
expect_match "a tenant's subnet" "must not choose a subnet" "$(app up -d 2>&1)"
guest ""
expect_code 0 app up --wait
eventually ^fd6f fetch a b
eventually "1 packets received" inside a ping -c 1 -W 1 -s 4000 "$(address_of b)"
on 2 ip address add 2001:db8::22/64 dev eth0 nodad preferred_lft 0
eventually 2001:db8::22 on 1 nft list set inet orlop machines6
for target in "${targets[@]}" 2001:db8::22; do refused a "$target"; done
eventually "Connection refused" fetch b 2001:db8::2
eventually ^fd6f fetch a 2001:db8::1 8080
expect_code 0 app down
options=(-p six)

# The static address moves to the other node, which then reboots, while the second one loses its routes and rules.
FIXED_ON=1 expect_code 0 app up --wait
eventually "^$far$" fetch far fd00:6::6
machine_kill 1
machine_on 1
add_ipv6 1
machine_boot 1
on 2 sh -c 'ip -6 route flush table all proto 81; ip -6 rule del priority 207'
connected
expect_code 0 app down

if [ "$cluster_family" = 4 ]; then
    on 2 sysctl -qw net.ipv6.conf.all.disable_ipv6=1
    eventually '^false$' on 1 sh -c "orlop node inspect m2 | jq '[.. | .ipv6? // false] | any'"
    app up -d far >/dev/null 2>&1
    eventually "has IPv6 disabled" app why far
    exit
fi
for image in nginx redis shop-api; do expect_code 0 on 1 orlop image import "$images/$image.tar" $image; done
cp -r "$test_root/deploy/examples/shop" . && cd shop || exit 1
patient compose.yaml
sed -i 's/127.0.0.1:8080/8080/' compose.yaml
expect_code 0 on 1 orlop up --wait
eventually visits curl -fsS --noproxy '*' -m 10 "$(url 2001:db8::2 8080)api/"
