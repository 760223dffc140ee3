#!/bin/bash
# Dual-stack networks on one node: addresses, DNS, VIPs, published ports, the host's routing and firewall, repairs, and
# isolation, anti-spoofing and egress policies for both families.
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/internet.sh"
. "$test_root/tests/lib/dual_stack.sh"
cd "$test_dir" || exit 1
options=(-p six)
app() { orlop "${options[@]}" "$@"; }
client() { outside curl -fsS --noproxy '*' -m 10 "$(url "$@")"; }
settings() { (cd /proc/sys/net/ipv6/conf && cat {all,default,lan}/forwarding lan/accept_ra | xargs); }
advertise() {
    outside python3 "$test_root/tests/lib/advertise_router.py" eth0 "$1"
    ip -6 route show default proto ra | wc -l
}
internet_enable_ipv6
outside sysctl -qw net.ipv6.conf.eth0.forwarding=1
eventually ^1 advertise 9000
orlop dev --detach --docker-api || fail "orlop dev"
import busybox

expect_code 0 orlop network create four
eventually elements nft list set inet orlop gateway
expect "the host without dual-stack networks" "0 0 0 1" "$(settings)"
! nft list ruleset | grep ipv6_addr || fail "an IPv4-only node has IPv6 sets"

cat >compose.yaml <<YAML
services:
$(service web 'ports: ["8080:80", "[fd77::1]:8081:80"]')
$(service peer 'cap_add: [NET_ADMIN], networks: {default: {priority: 1}, back: {}}')
$(service db 'networks: {back: {ipv6_address: "fd00:5::5"}}')
$(service listed 'x-orlop: {egress: ["*.example.test", "[2a00::3]:80"]}, networks: {four: {priority: 1}, default: {}}')
networks:
  default: {enable_ipv6: true}
  back: {enable_ipv6: true, internal: true, ipam: {config: [{subnet: "fd00:5::/112"}]}}
  four: {external: true}
YAML
expect_code 0 app up --wait
web=$(address_of web) peer=$(address_of peer)
expect "the static address" fd00:5::5 "$(address_of db)"
expect_match "/etc/hosts" "$web" "$(inside web cat /etc/hosts)"
expect_match "inspect" "\"GlobalIPv6Address\": *\"$web\"" "$(orlop inspect six-web-1)"

# The host still follows its router, and forwards only for containers.
expect "the host's settings" "1 0 0 1" "$(settings)"
expect_match "the default route" "proto ra" "$(ip -6 route show default)"
eventually ^0 advertise 0
eventually ^1 advertise 9000
forwarded() { nft list counter ip6 host transit | awk '/packets/ {print $2}'; }
nft -f - <<'NFT' || fail "cannot create the host's firewall"
table ip6 host {
    counter transit {}
    chain leaving { type filter hook postrouting priority 0; ip6 daddr fd78::1 counter name transit; }
    chain input { type filter hook input priority 0; }
}
NFT
outside ip -6 route add default via fd77::1
transit() { outside busybox ping -c 1 -W 1 fd78::1 >/dev/null || forwarded; }
expect "transit packets" 0 "$(transit)"

# Names and connections.
eventually "^$web$" aaaa peer tasks.web
eventually ^fd00:5::5$ aaaa peer tasks.db
eventually six-db-1 inside peer nslookup fd00:5::5
vip=$(aaaa peer web)
connected() {
    eventually "^$peer$" fetch peer "$vip"
    eventually "^fd00:5::" fetch peer "$(aaaa peer db)"
    eventually "::1$" fetch web "$vip" # hairpin: from the gateway
    eventually ^0$ fetch web 2a00::1
    eventually ^fd77::2$ client fd77::1 8080
}
connected
eventually "^$peer$" fetch peer "$web"
eventually ^fd77::2$ client fd77::1 8081
eventually ^fd77::1$ get fd77::1 8080
eventually ^::ffff:10 get ::1 8080
eventually 192.168.77.2$ client 192.168.77.1 8080
expect_code 0 inside peer ping -c 1 -W 60 -s 4000 "$web"
nft add rule ip6 host input tcp dport 8080 reject with tcp reset
expect_code 7 client fd77::1 8080
nft flush chain ip6 host input
ip6tables-nft -P FORWARD DROP # as Docker does
eventually ^0$ fetch web 2a00::1
nft delete table ip6 filter

# Isolation.
for family in 4 6; do
    refused web "$(address_of db $family)"
    drops_forged $family peer "$(address_of listed $family eth1)" web
done
refused web "$(aaaa peer db)"
expect_code 7 client "$web"
expect_code 1 fetch db 2a00::1

# Egress policies, also after the agent was killed and the rules, a route and an address were deleted.
refused listed 2a00::1
eventually ^2a00::1$ aaaa listed api.example.test
eventually ^fd77::2$ aaaa listed intranet.example.test
restricted() {
    for allowed in 2a00::1 2a00::3 "$vip"; do expect_code 0 fetch listed "$allowed"; done
    for denied in 11.0.0.2 fd77::2 2a00::2; do refused listed $denied; done
}
restricted
eventually 'denied [0-9]+ packets, including to (2a00|fd77)::[12]:80/tcp' app why listed
kill -9 "$(holder agent)"
ip -6 route del "$web" && ip address del fd00:5::1/128 dev "$(ip -o address show to fd00:5::1 | awk '{print $2}')" ||
    fail "cannot delete the route and the address"
eventually fd00:5::1/ ip -6 address
eventually egress_s nft list map inet orlop_hold egress_sources6
nft delete table inet orlop
connected
restricted

# A static address passes to the next container, and is never given twice.
expect_code 0 app up --wait --force-recreate db
eventually "^fd00:5::" fetch peer fd00:5::5
expect_code 1 orlop network create --ipv6 --subnet fd00:5::/64 overlapping
expect_match "an overlap" "overlaps network six_back" "$out"
options=(-p other -f other.yaml)
cat >other.yaml <<YAML
services:
$(service twin 'networks: {back: {ipv6_address: "fd00:5:0::5"}}')
$(service onlan 'networks: [lan]')
networks: {back: {external: true, name: six_back}, lan: {enable_ipv6: true, ipam: {config: [{subnet: "fd77::/64"}]}}}
YAML
app up -d >/dev/null 2>&1
eventually "address fd00:5:0::5 is in use" app why twin
eventually "subnet fd77::/64 is taken on this node" app why onlan
expect_code 0 app down

# A removed network leaves no conntrack entry that could misdirect the next user of its subnet.
expect_code 0 orlop network create --ipv6 --subnet fd00:9::/64 brief
eventually fd00:9::1/ ip -6 address
expect_code 0 conntrack -I -p udp -s fd00:9::1 -d fd77::2 --sport 9 --dport 9 -t 3600
expect_code 0 orlop network rm brief
eventually '^0$' sh -c 'conntrack -L -s fd00:9::1 2>/dev/null | wc -l'

# Docker's API, also for a running container.
engine() { curl -fsS --unix-socket "$ORLOP_RUN_DIR/docker.sock" "http://docker/$1" ${2:+--json "$2"}; }
endpoint() { engine containers/json | jq -r '.[].NetworkSettings.Networks.made.GlobalIPv6Address | values'; }
expect_code 0 engine networks/create '{"Name": "made", "EnableIPv6": true, "IPAM": {"Config": [{"Subnet": "fd00:8::/64"}]}}'
expect_code 0 engine 'containers/create?name=box' '{"Image": "busybox", "Cmd": ["sleep", "1d"], "StopSignal": "KILL"}'
expect_code 0 engine containers/box/start '{}'
expect_code 0 engine networks/create '{"Name": "second", "EnableIPv6": true}'
for static in fd00:8::8 fd00:8::9 fd00:8::9; do
    expect_code 0 engine networks/made/connect '{"Container": "box", "EndpointConfig": {"IPAMConfig": {"IPv6Address": "'$static'"}}}'
    eventually "^$static$" endpoint
    eventually "1 packets received" busybox ping -c 1 -W 1 $static
    expect_code 0 engine networks/made/disconnect '{"Container": "box"}'
done
for step in made/connect second/connect made/disconnect; do expect_code 0 engine networks/$step '{"Container": "box"}'; done
eventually "^default via fd6f" orlop exec -T box ip -6 route

# Once the administrator enables forwarding, Orlop neither filters nor disables it.
echo 2 >/proc/sys/net/ipv6/conf/lan/accept_ra
echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
eventually '^[1-9]' transit
echo 0 >/proc/sys/net/ipv6/conf/all/forwarding
eventually "^1 0 0 2$" settings
conntrack -D -d fd78::1 >/dev/null 2>&1
nft delete table ip6 host
node_stop
expect "the host's settings at the end" "0 0 0 2" "$(settings)"
