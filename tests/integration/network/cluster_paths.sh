#!/bin/bash
# A blocked port, a one-way link and an MTU black hole are reported with both nodes, the address and the port, and are
# cleared after the repair. Services and HTTP routes avoid the unreachable replica. `join` fails if the port is blocked.
# tests/bench/paths measures how soon, and checks packet loss.
. "$(dirname "$0")/../../lib/paths.sh"
cluster_new 2 1
endpoint() { echo "node m$1 at $(address "$1"):767[12] \\(UDP\\)"; }

machine_on 3
token=$(on 1 orlop token create --role node 2>/dev/null) || fail "token create"
expect_code 2 on 3 orlop join "$(address 1)" --token "$token" --endpoint 192.0.2.3:70000
drop "iifname . oifname { m2 . m3, m3 . m2 }"
expect_code 1 on 3 orlop join "$(address 1)" --token "$token"
expect_match "join" "node m3 cannot reach $(endpoint 2); allow this UDP port" "$out"
expect_code 0 on 1 orlop route set --node m1
mesh_up "x-orlop: {route: 'http://mesh.test'}"
await_problem node.path_blocked
await_problem "node m2 cannot reach $(endpoint 3)"
says() { { on "${@:2}" || true; } | grep -Eq -- "$1"; }
wait_until 30 says "cannot reach $(endpoint 3)" 1 orlop why || fail "why: $(on 1 orlop why)"
wait_until 30 says "cannot reach $(endpoint 3)" 1 orlop node inspect m2 || fail "inspect: $(on 1 orlop node inspect m2)"
wait_until 30 says "cannot reach $(endpoint 3)" 2 orlop doctor || fail "doctor: $(on 2 orlop doctor)"

# Requests alone prove nothing, because an unanswered SYN is retried on another replica.
backends() { [ "$(on "$1" nft list map inet orlop ep | grep -o ' : 10\.' | wc -l)" = "$2" ]; }
wait_until 30 backends 2 2 || fail "m2 does not avoid m3: $(on 2 nft list map inet orlop ep)"
wait_until 30 served_by 2 "m1 m2" || fail "requests from m2"
wait_until 30 served_by 1 "m1 m2 m3" || fail "requests from m1"
repair
await_paths_ok
wait_until 30 served_by 2 "m1 m2 m3" || fail "m2 still avoids m3"

proxy_backends() { [ "$(echo 'show servers state' | nc -NU "$(find 1/run -type s -name sock)" | awk '$5 ~ /^10\./ && $7 == 0' | wc -l)" = "$1" ]; }
wait_until 30 proxy_backends 3 || fail "the proxy lacks backends"
drop iifname m1 oifname m2
await_problem node.path_one_way
await_problem "node m1 cannot reach $(endpoint 2), but the opposite direction works"
wait_until 30 proxy_backends 2 || fail "the proxy on m1 does not avoid m2"
repair
await_paths_ok
wait_until 30 proxy_backends 3 || fail "the proxy still avoids m2"

drop "oifname m3 meta length > 1400"
await_problem node.path_mtu
await_problem "packets of 1[45][08]0 bytes are lost between node m1 and $(endpoint 3)"
for m in 1 2 3; do on $m ip link set eth0 mtu 1380 || fail "cannot set the MTU"; done # the suggested remedy
await_paths_ok
wait_until 30 served_by 3 "m1 m2 m3" || fail "requests with a smaller MTU"
