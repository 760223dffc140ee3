#!/bin/bash
# Where scripts count on how Docker does it: tests/clients/cases.py, which gets the arguments.
. "$(dirname "$0")/../lib/node.sh"
. "$test_root/tests/lib/docker.sh"
python3 -c 'import docker' 2>/dev/null || { echo "SKIP: needs python3-docker"; exit 77; }
orlop dev --detach --docker-api || fail "dev --docker-api"
import busybox
python3 "$test_root/tests/clients/cases.py" "$@" || fail "python3-docker"
