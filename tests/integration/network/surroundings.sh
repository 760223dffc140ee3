#!/bin/bash
# A machine in a site that uses the addresses that Orlop would: it keeps every route, and reaches every neighbour at each
# moment, while Orlop starts, deploys and stops.
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit 1

# The site: one router, behind which is everybody else.
mkfifo hold
unshare --net cat hold &
router=$!
exec {hold}>hold
other_namespace() { [ "$(readlink /proc/$router/ns/net)" != "$(readlink /proc/self/ns/net)" ]; }
wait_until 10 other_namespace || fail "the router's namespace"
ip link add up0 type veth peer name eth0 netns $router
ip address add 10.84.1.5/24 dev up0
ip link set up0 up
ip route add default via 10.84.1.1
ip route add 10.96.0.0/12 via 10.84.1.1
neighbours="10.84.1.1 10.84.0.2 10.84.77.9 10.81.2.3 10.96.5.6 10.111.7.8 192.0.2.7"
nsenter --target $router --net sh -c "ip link set lo up; ip address add 10.84.1.1/24 dev eth0; ip link set eth0 up
    for a in $neighbours; do ip address replace \$a/32 dev lo; done"

# A refusal is an answer: there is no such port, and the machine is there.
ask() {
    local said
    { true >"/dev/tcp/$1/9"; } 2>asked
    read -r said <asked
    [[ $said == *refused* ]] || echo "$1: $said" >>lost
}
ask_all() {
    local a
    while [ -e asking ]; do
        for a in $neighbours; do ask "$a"; done
        echo >>rounds
        nap 0.02
    done
}
: >asking
ask_all &
asker=$!
test_cleanup() {
    rm -f "$test_dir/asking"
    wait $asker 2>/dev/null
    ip link del up0
    exec {hold}>&-
    wait $router 2>/dev/null
}
more_rounds() { [ "$(wc -l <rounds)" -gt $((seen + 1)) ]; }
ip route >before
# kept WHEN: all routes are there, and since the last time everybody has answered.
kept() {
    local lost_routes
    seen=$(wc -l <rounds)
    wait_until 30 more_rounds || fail "$1: nobody asks"
    [ ! -e lost ] || fail "$1: out of reach: $(sort -u lost)"
    ip route >now
    lost_routes=$(grep -vxFf now before)
    [ -z "$lost_routes" ] || fail "$1: routes are gone: $lost_routes"
}
: >rounds
kept "before Orlop"

node_start
kept "started"
import busybox
cat >compose.yaml <<'YAML'
name: site
services:
  web:
    image: busybox
    command: ["nc", "-ll", "-p", "80", "-e", "echo", "here"]
    deploy: {replicas: 2}
    networks: {default: , chosen: }
  client: {image: busybox, command: [sleep, "100000"]}
networks:
  chosen: {ipam: {config: [{subnet: 172.28.5.0/24}]}}
YAML
orlop up --wait >out 2>&1 || fail "up: $(cat out)"
kept "deployed"
gateways() { ip -o -4 address show | awk '$2 ~ /^olg/ {print $4}' | sort | xargs; }
expect_match "addresses that nobody here has" '^10\.0\.[0-9.]+/32 172\.28\.5\.1/32$' "$(gateways)"
told() { orlop node inspect "$(hostname)" | grep -q "$1" && orlop why | grep -q "node $(hostname) $1" && orlop doctor | grep -q "$1"; }
told "reaches" && fail "nobody is in the way: $(orlop why)"
expect "a service" here "$(orlop exec -T client nc web 80 </dev/null)"
orlop dev --stop --keep >/dev/null || fail "stop --keep"
node_start
kept "started again"
# Somebody adds what we have already: he is told, and served.
ip link add up1 type bridge && ip address add 10.1.2.3/24 dev up1 && ip link set up1 up || fail "another address"
wait_until 30 told "reaches 10.1.2.0/24 via up1" || fail "nobody tells: $(orlop why; orlop doctor; orlop node inspect "$(hostname)")"
kept "an address later"
expect "a service" here "$(orlop exec -T client nc web 80 </dev/null)"
ip link del up1
orlop down >out 2>&1 || fail "down: $(cat out)"
kept "removed"
node_stop
kept "stopped"

# People choose, as long as there is no network.
rm -rf "$ORLOP_STATE_DIR"
expect_code 2 orlop dev --detach --pool 10.160.0.1/12
orlop dev --detach --pool 10.160.0.0/12 --vip-pool 10.192.0.0/16 || fail "--pool"
import busybox
orlop up --wait >out 2>&1 || fail "up: $(cat out)"
expect_match "addresses that people chose" '^10\.160\.[0-9.]+/32 172\.28\.5\.1/32$' "$(gateways)"
expect_match "a virtual address" '10\.192\.' "$(orlop exec -T client nslookup web)"
expect_code 1 orlop dev --detach --pool 10.176.0.0/12
expect_match "a choice that comes late" "cannot change the address pools while networks exist, such as site_" "$out"
kept "with other addresses"
node_stop

# What an older release has chosen stays, and takes nothing from the machine any more.
releases=("$test_root"/tests/integration/upgrade/stored/*.tar.xz)
rm -rf "$ORLOP_STATE_DIR" && mkdir "$ORLOP_STATE_DIR" && tar -C "$ORLOP_STATE_DIR" -xJf "${releases[0]}" || fail "${releases[0]}"
export ORLOP_NODE=first
node_start
back() { [ "$(orlop ps -p kept --format json | grep -c '"state": *"running"')" = 3 ]; }
wait_until 60 back || fail "its app does not come back: $(orlop ps -p kept)"
expect_match "its addresses" '^10\.80\.' "$(gateways)"
expect_match "what is told" "reaches 10.84.1.0/24 via up0, which overlaps the cluster's network pool" "$(orlop node inspect first)"
kept "with the state of an older release"
node_stop
kept "at the end"
