#!/bin/bash
# Later deployments of a clone stay separate from its original. The cases build on each other.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
node_start
import busybox
mkdir -p "$test_dir/app/files" && cd "$test_dir/app" || exit 1
touch single
cat >compose.yaml <<'YAML'
services:
  web:
    image: busybox
    command: [httpd, -f, -h, /named, -r, v1]
    stop_signal: SIGKILL
    container_name: site
    ports: ["127.0.0.1:${PORT:-8091}:80"]
    volumes: ["named:/named", "slot:/slot", "./files:/files", "./single:/single"]
    networks: {default: {ipv4_address: 10.77.0.9}}
    extra_hosts: ["self:10.77.0.9"]
    deploy: {update_config: {monitor: 1ms}}
    x-orlop: {route: "http://${SITE:-shop}.test", snapshot: {schedule: "@yearly"}}
  report: {image: busybox, command: [cat, /named/owner], volumes: ["named:/named"], x-orlop: {schedule: "@yearly"}}
volumes: {named: {name: uploads}, slot: {name: "slot{{.Task.Slot}}"}}
networks: {default: {name: lan, ipam: {config: [{subnet: 10.77.0.0/24}]}}}
YAML
paths="/named/owner /slot/owner /files/owner /single"
write() { expect_code 0 orlop -p "$1" exec -T web sh -c "echo $1 | tee $paths" </dev/null; }
has_own_files() { expect "the files of $1" "$1 $1 $1 $1" "$(orlop -p "$1" exec -T web sh -c "cat $paths" </dev/null | xargs)"; }
get() { curl -s --noproxy '*' "$@"; }
expect_code 0 orlop route set --node "$(orlop node ls -q)"
expect_code 0 orlop -p shop up
write shop
expect_code 0 orlop clone shop preview --binds
write preview

case_same_file_changes_nothing() {
    expect_output 0 "preview-site +Unchanged" orlop -p preview up --dry-run
    expect_output 0 "nothing changed" orlop -p preview up
    expect_match "the warning" "clone of shop: report is left out" "$out"
    expect_output 3 "no scheduled jobs while its original" orlop -p preview up report
}

case_update_and_rollback() {
    sed 's/-r, v1/-r, v2/' compose.yaml >v2.yaml
    expect_code 0 orlop -p preview -f v2.yaml up --force-recreate
    has_own_files preview
    expect_code 0 orlop app rollback preview
    expect "the container" preview-site "$(orlop -p preview ps --format '{{.Name}}')"
    has_own_files preview
}

case_own_port_and_route() {
    PORT=8092 SITE=preview expect_code 0 orlop -p preview up
    eventually '^preview$' get http://127.0.0.1:8092/owner
    eventually '^preview$' get -H 'Host: preview.test' http://127.0.0.1/owner
    eventually '^shop$' get -H 'Host: shop.test' http://127.0.0.1/owner
}

case_run() {
    expect_output 0 '^preview$' orlop -p preview run --rm -T report </dev/null
    expect_output 1 'clone of shop: .* may write to host path' orlop -p preview run --rm -T -v .:/all web true </dev/null
    cd / || fail "cd"
    expect_output 0 '^preview$' orlop -p preview run --rm -T web cat /single </dev/null
}

case_down_and_up() {
    expect_code 0 orlop -p preview down
    expect_code 0 orlop -p preview up
    has_own_files preview
    has_own_files shop
}

case_stays_a_clone_without_volumes() {
    expect_code 0 orlop clone shop bare --binds
    expect_code 0 orlop -p bare down
    orlop volume ls -q | grep bare | xargs "$ORLOP_BUILD/cli/orlop" volume rm >/dev/null || fail "volume rm"
    expect_code 0 orlop dev --stop --keep
    node_start
    expect_output 1 "bare is a clone of shop" orlop -p bare up --dry-run

    expect_code 0 orlop -p bare down -v
    echo '{services: {a: {image: busybox, scale: 0, volumes: ["named:/named"]}}, volumes: {named: {name: uploads}}}' >bare.yaml
    expect_output 1 "app shop also uses volume uploads" orlop -p bare -f bare.yaml up
    expect_code 0 orlop -p bare -f bare.yaml up --allow second-writer:uploads
    expect_code 0 orlop -p bare down
}

case_replaces_its_original() {
    expect_code 0 orlop -p shop down
    expect_code 0 orlop -p preview up
    eventually '^preview$' get http://127.0.0.1:8091/owner
    expect_code 0 orlop -p preview job run report
}

case_down_removes_only_the_copies() {
    expect_code 0 orlop -p preview down -v
    expect "the volumes" "slot1 uploads" "$(orlop volume ls -q | sort | xargs)"
    expect_output 0 " site +Created" orlop -p preview up --dry-run
}
run_cases "$@"
