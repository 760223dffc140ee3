#!/bin/bash
# A stopped container releases its memory quota, and its start is checked against the quota.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
node_start
import busybox
cd "$test_dir" || exit 1
echo 'services: {box: {image: busybox, init: true, command: sleep inf, mem_limit: 256m}}' >compose.yaml
acme() { orlop --tenant acme -p "$@"; }

expect_code 0 orlop tenant create acme --isolation container --memory 256m

case_stop_releases_the_quota() {
    expect_code 0 acme first up
    expect_output 1 "quota of memory" acme second up
    expect_code 0 acme first stop
    expect_code 0 acme second up
}

case_start_is_checked() {
    for command in start restart up; do
        expect_output 1 "quota of memory of tenant acme: 512 of 256" acme first "$command"
        expect_output 1 "quota of memory" acme first --dry-run "$command"
    done
    expect_code 0 acme second restart
    expect_code 0 acme second stop
    expect_code 0 acme first start
}
run_cases "$@"
