#!/bin/bash
# Where scripts count on how Docker does it: tests/clients/cases.py, which gets the arguments.
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/docker.sh"
python3 -c 'import docker' 2>/dev/null || { echo "SKIP: needs python3-docker"; exit 77; }
orlop dev --detach --docker-api || fail "dev --docker-api"
import busybox
python3 "$test_root/tests/clients/cases.py" "$@" || fail "python3-docker"

# Programs that watch a machine find a container by the id in the name of its cgroup.
cd "$test_dir" && echo 'services: {a: {image: busybox, command: [sleep, inf], init: true}}' >compose.yaml
for verb in up restart; do
    expect_code 0 orlop -p named $verb
    id=$(orlop -p named ps -q)
    expect_match "its cgroup after $verb" "-$id\$" "$(node_cgroups -type d -name "*-$id" | head -n 1)"
    expect "its id" "${first:=$id}" "$id"
done

expect_code 0 orlop -p later create
expect_code 0 orlop -p later start
expect "create events" 1 "$(orlop compose -p later events --since 1h --until 0s | grep -c ' container create ')"
