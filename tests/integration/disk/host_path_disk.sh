#!/bin/bash
# The disk of a host path is not mounted. The service does not start on the directory below the mount point.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit 1
test_cleanup() { umount -q "$test_dir"/{disk,away} 2>/dev/null; }
mkdir away && mount --mkdir -t tmpfs disk disk || fail "cannot mount the disk"
ln -s disk link
cat >compose.yaml <<'YAML'
name: shop
x-base: &base {image: busybox, command: [sh, -c, "test -e /data/word || echo initialized >/data/word; exec sleep 1d"], stop_signal: SIGKILL}
services:
  db: {<<: *base, volumes: ["./disk/db:/data"]}
  linked: {<<: *base, volumes: ["./link/linked:/data"]}
YAML
node_start >/dev/null
import busybox
expect_code 0 orlop up
eventually initialized cat disk/db/word
eventually initialized cat disk/linked/word

case_service_waits_for_the_disk() {
    echo precious >disk/db/word
    expect_code 0 orlop down
    expect_code 0 mount --move disk away
    for service in db linked; do expect_output 6 "no disk is mounted at $test_dir/disk" orlop up $service; done
    expect_empty "files below the mount point" ls disk

    expect_code 0 mount --move away disk
    expect_code 0 orlop up
    expect_output 0 '^precious$' orlop exec -T db cat /data/word </dev/null
}

case_deleted_directory_is_created_again() {
    expect_code 0 orlop down
    rm -r disk/db
    expect_code 0 orlop up db
    eventually initialized cat disk/db/word
}

case_disk_is_given_up() {
    expect_code 0 orlop down
    expect_code 0 mount --move disk away
    expect_output 6 'no disk is mounted' orlop up db
    expect_code 0 eval "$(grep -m1 -o '`rm [^`]*' <<<"$out" | tr -d '`')"
    expect_code 0 orlop up db
    eventually initialized cat disk/db/word
}
run_cases "$@"
