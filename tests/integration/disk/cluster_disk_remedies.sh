#!/bin/bash
# While the quorum depends on a scheduler with a full disk, failovers, rollbacks, removals and revocations work.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/disk.sh
. "$test_root/tests/lib/disk.sh"
# shellcheck source=tests/lib/routes.sh
. "$test_root/tests/lib/routes.sh"
full=$test_dir/3/state
disk_mount "$full"
test_cleanup() {
    umount "$full"
    routes_cleanup
}
cluster_new 3
mkdir "$test_dir/shop" && cd "$test_dir/shop" || exit 1
m1() { on 1 orlop "$@" </dev/null; }
get() { curl -s -H 'Host: shop.test' "http://$(address 1)/cgi-bin/page?[1-20]" | sort -u | xargs; }

cat >compose.yaml <<'YAML'
services:
  web:
    image: busybox
    command:
      - sh
      - -c
      - |
        mkdir -p /www/cgi-bin
        printf '#!/bin/sh\nprintf "Status: $$STATUS X\\r\\n\\r\\n$$STATUS\\n"\n' >/www/cgi-bin/page
        chmod +x /www/cgi-bin/page
        exec httpd -f -h /www
    environment: [STATUS]
    stop_signal: SIGKILL
    deploy: {update_config: {monitor: 1ms}, placement: {constraints: [node.hostname == m1]}}
    x-orlop: {route: "http://shop.test", canary: {share: 50%, duration: 1h}}
YAML
cat >db.yaml <<'YAML'
name: db
services:
  db:
    image: busybox
    command: [sleep, 1d]
    stop_signal: SIGKILL
    restart: always
    volumes: ["data:/data"]
    deploy: {update_config: {monitor: 1ms}}
    x-orlop: {standby: {every: 2s, after: 10s, max_loss: 10m}}
volumes: {data: }
YAML
sed 's/^name: db/name: notes/; /standby/d' db.yaml >notes.yaml
deploy_canary() {
    STATUS=$1 expect_code 0 m1 up -d
    eventually serving m1 canary ls
}

expect_code 0 m1 image import "$images/busybox.tar" busybox
expect_code 0 m1 route set --node m1
for m in m1 m3; do expect_code 0 m1 node cordon $m; done
expect_code 0 m1 -f db.yaml up
expect_code 0 m1 -p db exec -T db sh -c 'echo first >/data/rows'
expect_code 0 m1 node activate m1
written=$(date +%s%3N)
has_copy() { m1 status --format json | jq -e ".standbys[0] | .state == \"ready\" and .copy_unix_ms > $written"; }
wait_until 120 has_copy || fail "no standby: $(m1 status)"

expect_code 0 m1 node cordon m2
expect_code 0 m1 -f notes.yaml up
expect_code 0 m1 -p notes exec -T db sh -c 'echo saved >/data/rows'
expect_code 0 m1 -p notes snapshot create --name saved
STATUS=200 expect_code 0 m1 up
expect_code 0 m1 env set UNUSED=1
expect_code 0 m1 preview enable shop --domain preview.test
expect_code 0 m1 preview up old
expect_code 0 m1 syslog set "$(address 254)"
expect_code 0 m1 token create --role admin --user ann --api
expect_code 0 m1 tenant create acme --isolation any
deploy_canary 201
expect_code 0 m1 canary promote
eventually '^201$' get
deploy_canary 500

disk_leave "$full" $((50 << 10))
eventually 'disk of node m3 is full' m1 node ls
machine_kill 2

case_automatic_failover() {
    eventually '^m1$' m1 -p db ps db --status running --format '{{.Node}}'
    expect_output 0 '^first$' m1 -p db exec -T db cat /data/rows
    expect_output 1 'log is full.*rollbacks and failovers still work' m1 env set NEW=1
}

case_failing_canary_is_reverted() {
    eventually '^201 500$' get
    eventually '^201$' get
}

case_rollback() {
    expect_code 0 m1 app rollback shop --to 1 --all
    eventually '^200$' get
}

case_restore_and_restart() {
    expect_code 0 m1 -p notes exec -T db rm /data/rows
    expect_code 0 m1 -p notes restore --from saved --yes
    expect_code 0 m1 -p notes restart
    expect_output 0 '^saved$' m1 -p notes exec -T db cat /data/rows
}

case_removals_and_revocations() {
    expect_code 0 m1 user revoke ann
    expect_code 0 m1 tenant lock acme
    expect_code 0 m1 env rm UNUSED
    expect_code 0 m1 preview rm old
    expect_code 0 m1 preview disable shop
    expect_code 0 m1 syslog disable
    expect_code 0 m1 node demote m2
    expect_code 0 m1 ca rotate
}

case_recovery_without_a_free_inode() {
    machine_kill 1
    disk_fill_inodes "$full"
    eventually 'confirm each with --lost' on 3 orlop recover
    expect_code 0 on 3 orlop recover --lost m1
}

run_cases "$@"

# Each machine's mount namespace has a copy of the test's own mounts.
rm -f "$full"/filler*
each machine_stop || fail "dev --stop"
for m in "${machines[@]}"; do
    if ! on "$m" umount "$full" || ! rm -rf "${test_dir:?}/$m/run"; then fail "cannot unmount on machine $m"; fi
done
