#!/bin/bash
# A machine of the first release, alone, becomes the first one of a cluster, with its apps running on.
export ORLOP_NODE=first
. "$(dirname "$0")/../../lib/cluster.sh"
release=$(find "$test_root/tests/integration/upgrade/stored" -maxdepth 1 -name '*.tar.xz' | sort -V | head -n 1)
machine_on 1
mkdir "$test_dir/1/state" && tar -C "$test_dir/1/state" -xJf "$release" || fail "$release"
machine_boot 1
cd "$test_dir" || exit 1
runs() { on "${1-1}" orlop ps -p kept --format json >ps && [ "$(grep -c '"state": *"running"' ps)" = 3 ]; }
wait_until 60 runs || fail "its app does not come back: $(on 1 orlop why -p kept db)"
pids() { as 1 node_processes | sort; }
before=$(pids)
on 1 orlop init >/dev/null || fail init
unset ORLOP_NODE
for m in 2 3; do machine_on $m; machine_join $m scheduler; done
wait_until 30 cluster_is 3 3 || fail "they are not together: $(on 1 orlop node ls)"
runs 2 || fail "what runs is not known to the others: $(cat ps)"
expect "processes of the containers" "$before" "$(pids)"

# The old one is lost: the others know its apps, and its secrets.
machine_kill 1
wait_until 30 cluster_is 2 2 2 || true
expect_match "revisions" "2" "$(on 2 orlop app history -p kept)"
expect_match "secrets" "password" "$(on 3 orlop secret ls)"
