#!/bin/bash
# A tenant's service with a volume becomes a micro-VM: the deployment is refused before anything stops, and the manual's
# procedure moves the data. The disk has enough inodes, grows at the next start, and does not shrink.
# Only the long form, with ORLOP_VM=long, goes beyond the refusal and boots guests.
# shellcheck source=tests/lib/microvm_node.sh
. "$(dirname "$0")/../../lib/microvm_node.sh"
cat >compose.yaml <<'YAML'
services:
  db: {image: busybox, init: true, command: sleep inf, mem_limit: 160m, volumes: ["data:/data"]}
volumes: {data: {}}
YAML
acme() { orlop --tenant acme "$@"; }
db() { acme exec -T db sh -ec "$1" </dev/null; }
with_tar=(--rm -T --no-deps --user 0 --entrypoint tar db)
set_size() { sed -i "s/^volumes:.*/volumes: {data: {name: ${2:-disk}, driver_opts: {size: $1}}}/" compose.yaml; }
expect_data() { expect "the data" "kept 70:71" "$(db 'cat /data/row; stat -c %u:%g /data/row' | xargs)"; }
expect_gib() {
    local blocks size
    read -r blocks size < <(db 'stat -f -c "%b %S" /data')
    expect "the size in GiB, rounded up" "$1" $(((blocks * size >> 30) + 1))
}
expect_refused() {
    local before
    before=$(acme ps -q)
    expect_output 1 "$1" acme --dry-run up
    expect_output 1 "$1" acme up
    expect "the container" "$before" "$(acme ps -q)"
    expect_data
}

case_change_of_isolation() {
    expect_code 0 orlop tenant create acme --isolation container
    expect_code 0 acme up
    expect_code 0 db 'echo kept >/data/row; chown 70:71 /data/row'
    expect_code 0 orlop tenant update acme --isolation microvm --disk 20g
    expect_refused "cannot mount volume t_data in a micro-VM.*orlop help microvms"
}

case_copy_to_a_disk() {
    expect_code 0 acme stop db
    acme cp db:/data - >data.tar || fail "cp"
    set_size 1g
    expect_code 0 acme run --from-file "${with_tar[@]}" -xf - -C / <data.tar
    expect_code 0 acme up
    expect_data
    expect_gib 1
    expect "inodes of the root and the volume" "65536 65536" "$(db 'stat -f -c %c / /data' | xargs)"
}

case_grow() {
    set_size 3g
    expect_code 0 acme up
    expect_data
    expect_gib 3
    expect "inodes" 196608 "$(db 'stat -f -c %c /data')"
}

# The disk does not shrink, and a rollback keeps its size.
case_no_shrinking() {
    set_size 2g
    expect_refused "disk of 3072 MiB, which cannot shrink"
    expect_code 0 acme app rollback t
    expect_data
    expect_gib 3
}

# The manual's procedure for a smaller disk; its 1 KiB blocks grow too.
case_copy_to_a_smaller_disk() {
    expect_code 0 acme stop db
    acme run "${with_tar[@]}" -cf - -C / data >data.tar </dev/null || fail "tar"
    set_size 16m small
    expect_code 0 acme run --from-file "${with_tar[@]}" -xf - -C / <data.tar
    set_size 2g small
    expect_code 0 acme up
    expect_data
    expect_gib 2
    expect_code 0 acme down
    for volume in disk small; do expect_code 0 e2fsck -fn "$ORLOP_STATE_DIR/volumes/acme@$volume/disk"; done
}
[ $# != 0 ] || [ "${ORLOP_VM-}" = long ] || set -- change_of_isolation
run_cases "$@"
