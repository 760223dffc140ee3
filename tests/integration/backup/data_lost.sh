#!/bin/bash
# A node returns without its state. Data for which no service waits is a problem, and its last backup does not expire.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
cd "$test_dir" && mkdir -p shop idle/files || exit 1
node_start >/dev/null
import busybox
cat >shop/compose.yaml <<'YAML'
x-base: &base {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, restart: always}
services:
  anonymous: {<<: *base, volumes: [/data]}
  cache: {<<: *base, volumes: [/data]}
  global: {<<: *base, volumes: ["data:/data"], deploy: {mode: global}}
  stateless: {<<: *base, volumes: [/data]}
volumes: {data: {}}
YAML
echo 'services: {db: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, volumes: ["./files:/data"]}}' >idle/compose.yaml
names() { orlop data ls -q "$1" | xargs; }
lost() { orlop status --format json | jq -r '.problems[] | select(.code == "data.lost") | '"$1" | sort | xargs; }
for app in shop idle; do expect_code 0 orlop -f $app/compose.yaml up; done
expect_code 0 orlop -p idle down
for service in anonymous cache global; do expect_code 0 orlop -p shop exec -T $service sh -c 'echo precious >/data/word'; done
eventually '^shop_data shop-anonymous-1 shop-cache-1$' names shop
backup_local "$test_dir/repository"
expect_code 0 orlop backup setup "${repository[@]}" "${keep_one[@]}"
expect_code 0 orlop backup run
node_stop >/dev/null
rm -r "${ORLOP_STATE_DIR:?}"/{agent,tasks,volumes}
node_start >/dev/null
for service in anonymous cache global stateless; do eventually '^$' orlop -p shop exec -T $service ls /data; done

case_loss_is_reported() {
    eventually '^anonymous cache global$' lost .service
    expect_output 0 'shop-cache-1 .* lost' orlop data ls
}

case_host_path_stays_listed() { expect "the app that is down" "$test_dir/idle/files" "$(names idle)"; }

case_last_complete_backup_stays() {
    expect_output 1 'incomplete: the loss of' orlop backup run
    expect_output 0 '^1$' orlop backup ls -q
}

case_restore_or_removal_resolves_it() {
    expect_code 0 orlop restore shop anonymous global --from 1
    for service in anonymous global; do expect_output 0 precious orlop -p shop exec -T $service cat /data/word; done
    eventually '^cache$' lost .service
    expect_code 0 orlop backup state state-with-loss
    expect_code 0 orlop restore --force state-with-loss
    eventually '^cache$' lost .service
    expect_code 0 eval "$(lost '.remedy | split("`")[1]')"
    eventually '^$' lost .service
}

run_cases "$@"
