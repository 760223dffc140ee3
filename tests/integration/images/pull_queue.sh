#!/bin/bash
# Pulls and deployments beyond the node's limit wait for their turn. A paused registry keeps the first ones running.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/registry.sh
. "$test_root/tests/lib/registry.sh"
resume_registry() { kill -CONT "$(cat "$test_dir/plain/pid")"; }
test_cleanup() {
    resume_registry
    registry_stop_all
}
registry_start plain 5001 tls
for n in 1 2 3 4 5 6 7; do registry_put plain 5001 "oci-archive:$images/busybox.tar" "app$n:1"; done
node_start
cd "$test_dir" || exit 1

kill -STOP "$(cat plain/pid)"
pulls=()
for n in 1 2 3 4 5 6; do
    orlop image pull "localhost:5001/app$n:1" >"pull$n.out" 2>&1 &
    pulls+=($!)
done
two_are_waiting() { [ "$(grep -l 'waiting for other pulls' pull?.out | wc -l)" = 2 ]; }
wait_until 60 two_are_waiting || fail "no two pulls wait: $(cat pull?.out)"

echo 'services: {web: {image: "localhost:5001/app7:1", command: [sleep, 1d], stop_grace_period: 0s}}' >compose.yaml
orlop -p shop up >up.out 2>&1 &
up=$!
resume_registry
for pid in "${pulls[@]}"; do wait "$pid" || fail "a pull failed: $(cat pull?.out)"; done
wait $up || fail "up: $(cat up.out)"
expect "pulled tags" 7 "$(orlop image ls | grep -c '^localhost:5001/app')"
