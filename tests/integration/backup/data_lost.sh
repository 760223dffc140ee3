#!/bin/bash
# A node returns without its state. Services wait for the data that was there. The loss is a problem, and its last backup does not expire.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
cd "$test_dir" && mkdir -p shop idle/files gate || exit 1
node_start >/dev/null
import busybox
cat >shop/compose.yaml <<'YAML'
x-base: &base {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, restart: always}
services:
  anonymous: {<<: *base, volumes: [/data]}
  cache: {<<: *base, volumes: [/data]}
  global: {<<: *base, volumes: ["data:/data"], deploy: {mode: global}}
  host: {<<: *base, volumes: ["./files:/data", "../gate:/gate:ro"], command: [sh, -c, "test ! -e /gate/closed && exec sleep 1d"]}
  stateless: {<<: *base, volumes: [/data]}
  waiting: {<<: *base, volumes: ["named:/data"]}
volumes: {data: {}, named: {}}
YAML
echo 'services: {db: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, volumes: ["./files:/data"]}}' >idle/compose.yaml
names() { orlop data ls -q "$1" | grep -v @sha256: | xargs; }
lost() { orlop status --format json | jq -r '.problems[] | select(.code == "data.lost" and .app == "shop") | '"$1" | sort | xargs; }
for app in shop idle; do expect_code 0 orlop -f $app/compose.yaml up; done
expect_code 0 orlop -p idle down
for service in anonymous cache global host; do expect_code 0 orlop -p shop exec -T $service sh -c 'echo precious >/data/word'; done
eventually '^shop_data shop_named .*/files shop-anonymous-1 shop-cache-1$' names shop
backup_local "$test_dir/repository"
expect_code 0 orlop backup setup "${repository[@]}" "${keep_one[@]}"
expect_code 0 orlop backup run
node_stop >/dev/null
rm -r "${ORLOP_STATE_DIR:?}"/{agent,tasks,volumes,volume-ids} shop/files
node_start >/dev/null
eventually "host path $test_dir/shop/files has lost its files" orlop -p shop why host
expect_code 1 test -e shop/files
mkdir shop/files && touch shop/files/.other
for service in global host stateless; do eventually '^$' orlop -p shop exec -T $service ls /data; done

case_loss_is_reported() {
    eventually '^anonymous cache global host$' lost .service
    expect_output 0 'shop-cache-1 .* lost' orlop data ls
}

case_services_wait() {
    eventually 'lost anonymous volumes of shop-anonymous-1 with node' orlop -p shop why anonymous
    expect "running services" "global host stateless" "$(orlop -p shop ps --status running --format '{{.Service}}' | sort | xargs)"
}

case_surviving_host_path_is_accepted() {
    touch idle/files/survivor
    expect_match status "may have lost host path $test_dir/idle/files" "$(orlop status --format json)"
    expect_code 0 orlop data rm "$test_dir/idle/files"
    expect "the app that is down" "$test_dir/idle/files" "$(names idle)"
    expect_absent "the loss" ' lost ' orlop data ls idle
    expect_code 0 test -e idle/files/survivor
}

# Ends the undo period, unless it has already ended.
restore_and_accept() {
    expect_code 0 orlop restore shop "$@"
    orlop restore shop --accept || expect_output 1 'no rollback or move' orlop restore shop --accept
}

# The backup also has an earlier copy of the named volume, which must not make the rest count as old.
case_later_backup_does_not_resolve_it() {
    for service in global host; do expect_code 0 orlop -p shop exec -T $service sh -c 'echo reinitialized >/data/word'; done
    expect_output 1 incomplete orlop backup run
    restore_and_accept global --from 2
    restore_and_accept global host waiting --from 2
    expect_output 0 reinitialized orlop -p shop exec -T global cat /data/word
    expect "the losses" 4 "$(orlop data ls shop | grep -c ' lost ')"
}

case_undone_restore_does_not_resolve_it() {
    touch gate/closed
    orlop restore shop global host --from 1 --wait-timeout 1 # it stays open, because host exits
    eventually precious cat shop/files/word
    expect_code 0 orlop restore shop --undo --detach
    rm gate/closed
    eventually reinitialized orlop -p shop exec -T host cat /data/word
    expect "the losses" 4 "$(orlop data ls shop | grep -c ' lost ')"
}

case_last_complete_backup_stays() {
    expect_output 1 'incomplete: .*(the loss of|lost anonymous volumes)' orlop backup run
    expect_output 0 '^1$' orlop backup ls -q
}

case_restore_resolves_it() {
    expect_code 0 orlop restore shop anonymous global host --from 1
    for service in anonymous global host; do expect_output 0 precious orlop -p shop exec -T $service cat /data/word; done
    eventually '^cache$' lost .service
    expect_code 0 orlop backup state --unencrypted state-with-loss
    expect_code 0 orlop restore --force state-with-loss
    eventually '^cache$' lost .service
}

case_cluster_restore_keeps_it() {
    expect_code 0 orlop backup setup
    expect_output 1 'incomplete: .*(the loss of|lost anonymous volumes)' orlop backup run
    expect_output 0 'warning: the loss of .*cache' orlop restore --cluster --force --yes "${repository[@]}"
    eventually '^cache$' lost .service
    expect_code 0 orlop backup setup
    expect_output 1 'incomplete: .*(the loss of|lost anonymous volumes)' orlop backup run
    expect_output 0 '^1$' orlop backup ls -q
}

case_removal_resolves_it() {
    expect_code 0 eval "$(lost '.remedy | split("`")[1]')"
    eventually '^$' lost .service
}

run_cases "$@"
