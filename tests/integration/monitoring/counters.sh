#!/bin/bash
# A container's counters in /metrics include its attempts before a restart, even if no scrape has seen those.
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit 1
cat >compose.yaml <<'END'
name: c
services:
  a:
    image: busybox
    restart: always
    stop_signal: SIGKILL
    mem_limit: 32m
    memswap_limit: 32m
    command: [sh, -c, "until rm /go 2>&-; do sleep 0.1; done; exec tail /dev/zero"]
  b: {image: busybox, command: sleep inf, stop_signal: SIGKILL}
END
node_start >/dev/null
import busybox
expect_code 0 orlop up
token=$(orlop token create --api 2>hint) && url=$(grep -o 'http://[^/]*' hint) || fail "no API: $(<hint)"
value() { curl -s -H "Authorization: Bearer $token" "$url/metrics" | awk "/^$1\\{.*c-a-1/ {print \$NF}"; }
has_counted() { [ "$(value orlop_container_restarts_total)" = "$1" ] && [ "$(value container_oom_events_total)" = "$1" ]; }
has_sent() { [ "$(value container_network_transmit_bytes_total)" -ge "$1" ]; }
for round in 1 2; do
    wait_until 60 orlop exec -T a ping -c 1 -s 50000 b </dev/null || fail "ping"
    orlop exec -T a touch /go </dev/null # may end with the container
    wait_until 60 has_counted $round || fail "OOM kills after restart $round: $(value container_oom_events_total)"
    wait_until 60 has_sent $((round * 50000)) || fail "bytes sent: $(value container_network_transmit_bytes_total)"
done
