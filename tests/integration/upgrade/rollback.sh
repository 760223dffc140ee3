#!/bin/bash
# Rollbacks between this release and 0.5.0, which has no rollback method. ORLOP_OLDER: a build directory of that release.
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/older.sh
. "$(dirname "$0")/../../lib/older.sh"
older_version=0.5.0 build_older
cd "$test_dir" || exit 1
orlop_build[1]=$ORLOP_OLDER

# start MACHINE: a node with four revisions, of which the second has changed the volume
start() {
    machine_on "$1"
    expect_code 0 on "$1" orlop dev --detach
    expect_code 0 on "$1" orlop image import "$images/busybox.tar" busybox
    for version in 1 2 3 4; do
        cat >compose.yaml <<YAML
name: shop
services:
  db:
    image: busybox
    command: [sleep, 1d]
    stop_signal: SIGKILL
    environment: {PASSWORD: $version}
    volumes: ["data:/data"]
    deploy: {update_config: {monitor: 1ms}}
volumes: {data: {name: data$((version > 1))}}
YAML
        expect_code 0 on "$1" orlop up
    done
}

echo "== a new client and an old scheduler"
start 1
rollback() { on 1 "$ORLOP_BUILD/cli/orlop" app rollback "$@"; }
expect_output 1 "too old" rollback --code-only
expect_output 1 "would move db" rollback --to 1
expect_output 0 "variables of db: PASSWORD" rollback --dry-run
expect_output 0 "revision 5 restores revision 3" rollback
expect_output 0 "revision 6 restores revision 2" rollback db

echo "== an old client and a new scheduler"
start 2
expect_output 0 "revision 5 restores revision 3" on 2 "$ORLOP_OLDER/cli/orlop" app rollback
expect_output 0 "^5 .*rollback" on 2 orlop app history
expect_output 0 "app-rollback" on 2 orlop audit
