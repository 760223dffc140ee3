#!/bin/bash
# Egress policies of services and tenants on a real node: connections, DNS, `why`, live changes and a killed agent.
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/internet.sh"
cd "$test_dir" || exit 1
node_start
import busybox
tenant=()
app() { orlop "${tenant[@]}" "$@"; }
fetch() { app exec -T "$1" wget -qO- "http://$2/"; }
allowed() { expect_code 0 fetch "$@"; }
denied() { expect_match "$1 to $2 is denied" "Connection refused" "$(fetch "$@" 2>&1)"; }
unresolved() {
    expect_match "$1 cannot resolve $2" "bad address" "$(fetch "$@" 2>&1)"
    ! grep -q "$2" "$queries" || fail "the query for $2 left the node"
}
why_has() { app why "$1" | grep -E "$2"; }
explains() { wait_until 30 why_has "$@" || fail "why $1 lacks '$2': $(app why "$1")"; }
compose() { # NAME KEYS...
    printf 'name: box\nservices:\n'
    printf '  %s: {image: busybox, command: [sh, -c, "echo >/index.html; exec httpd -f"], stop_signal: KILL, %s}\n' "$@"
} >compose.yaml
rejected() {
    compose web "$1"
    out=$(app up -d 2>&1) && fail "up accepts $1"
    expect_match "$1" "$2" "$out"
}

rejected 'x-orlop: {egress: [10.0.0.1/8]}' 'compose.yaml:3.*invalid egress rule "10.0.0.1/8"'
rejected 'x-orlop: {egress: []}' 'is empty'
rejected 'x-orlop: {egress: ""}' 'is empty'
rejected 'x-orlop: {egress: }' 'egress'
rejected 'x-orlop: {egress: none}, network_mode: host' 'cannot be enforced'
expect_code 2 orlop tenant create acme --egress https://example.test
expect_code 2 orlop tenant create acme --egress ''

# Services of no tenant.
compose open '' closed 'x-orlop: {egress: none}, ports: ["8080:80"]' sidecar 'network_mode: "service:closed", entrypoint: [sh, -c, "sleep 1d"]' \
    listed 'x-orlop: {egress: ["*.example.test:80"]}, dns: [127.0.0.1]'
expect_code 0 app up --wait
allowed open 192.168.77.2
allowed open other.test
wait_until 30 fetch closed open || fail "closed does not reach its own network"
wait_until 30 outside curl -fsS --noproxy '*' http://192.168.77.1:8080/ || fail "closed does not respond on its published port"
denied closed 11.0.0.1
denied sidecar 11.0.0.1
unresolved closed secret.example.test
denied listed 11.0.0.1
allowed listed api.example.test
denied listed intranet.example.test
unresolved listed secret.other.test
# A query over TCP, for 9.example.test.
denied listed 11.0.0.9
# shellcheck disable=SC2016
expect_code 0 app exec -T listed sh -c 'printf "\0\40\0\1\1\0\0\1\0\0\0\0\0\0\0019\7example\4test\0\0\1\0\1" |
    nc "$(sed -n "s/^nameserver //p" /etc/resolv.conf)" 53 | wc -c'
allowed listed 11.0.0.9
explains closed 'box-closed-1: egress policy denied [0-9]+ packets, including to 11.0.0.1:80/tcp'
explains box-closed-1 'denied [0-9]+ DNS quer.*, including for secret.example.test'
explains closed 'closed: x-orlop.egress is none'
! why_has open egress || fail "open has denials"
expect_code 1 app run --quiet --rm -T closed wget -qO- http://11.0.0.1/
expect_match "a one-off container" "Connection refused" "$out"

# A clone has the original's secrets.
copy() { orlop -p copy "$@"; }
expect_code 2 orlop clone box copy --egress https://example.test
expect_code 0 orlop clone box copy open closed
for step in "ps" "up open" "down"; do
    # shellcheck disable=SC2086 # several words
    expect_code 0 copy $step
    [ "$step" != down ] || expect_code 0 copy up open closed
    expect_output 1 "Connection refused" copy exec -T open wget -qO- http://192.168.77.2/
done
expect_code 0 copy exec -T open wget -qO- http://closed/
eventually 'open: this clone has the secrets of box, so its egress policy is none' copy why open
expect_code 0 copy down -v
for rule in any 192.168.77.2; do
    expect_code 0 orlop clone box copy open closed --egress $rule
    expect_code 0 copy exec -T open wget -qO- http://192.168.77.2/
    expect_output 1 "Connection refused" copy exec -T closed wget -qO- http://192.168.77.2/
    expect_code 0 copy down -v
done

agent=$(holder agent)
kill -KILL "$agent"
wait_until 30 fetch listed 3.example.test || fail "DNS does not return after the agent was killed"
allowed listed 11.0.0.1
denied listed 11.0.0.2
expect_code 0 app down

# A tenant.
expect_code 0 orlop tenant create acme --isolation container --egress public
expect_match "tenant create" "without --untrusted" "$out"
tenant=(--tenant acme)
rejected 'x-orlop: {egress: [public, 192.168.77.2]}' "service web: egress rule \"192.168.77.2\" allows more than the tenant's policy: public"
compose web '' narrow 'x-orlop: {egress: api.example.test}'
expect_code 0 app up --wait
allowed web other.test
denied web 192.168.77.2
allowed narrow api.example.test
denied narrow 11.0.0.2
explains web 'web: the egress policy of tenant acme is public'
expect_code 0 orlop tenant update acme --egress 192.168.77.0/24:80 --egress other.test
expect_code 0 orlop tenant update acme --tasks 9
expect_match "tenant ls" "192.168.77.0/24:80,other.test" "$(orlop tenant ls)"
wait_until 30 fetch web 192.168.77.2 || fail "the new policy is not applied"
denied narrow 11.0.0.1
unresolved web 4.example.test
expect_code 0 orlop tenant update acme --egress any
wait_until 30 fetch web 11.0.0.1 || fail "the policy is not lifted"
expect_code 0 app down
no_filter() { ! nft list chain inet orlop egress; }
wait_until 30 no_filter || fail "the filter stays without a policy"
! grep -E 'egress[._]' "$ORLOP_RUN_DIR"/logs/agent.log || fail "the agent reported errors"
node_stop
