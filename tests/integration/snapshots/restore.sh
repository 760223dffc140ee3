#!/bin/bash
# `orlop restore` on one node: its sources, its plan, the confirmation, and the snapshot of the replaced data.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
# shellcheck source=tests/lib/disk.sh
. "$test_root/tests/lib/disk.sh"
exec </dev/null
disk_mount "$ORLOP_STATE_DIR"
clients=()
test_cleanup() {
    if [ ${#clients[@]} != 0 ]; then echo n 1<>"$test_dir/shop/waiting" && wait "${clients[@]}"; fi
    umount "$ORLOP_STATE_DIR"
}
node_start
import busybox
mkdir -p "$test_dir/shop" && cd "$test_dir/shop" || exit 1
cat >compose.yaml <<'YAML'
services:
  db:
    image: busybox
    command: [sh, -c, "! grep corrupt /data/word || exit 1; trap 'cp /data/word /data/last; exit' TERM; touch /ready/now; sleep inf & wait"]
    healthcheck: {test: [CMD, ls, /ready/now], start_period: 10m, start_interval: 100ms}
    volumes: ["data:/data", /anonymous, "./files:/files"]
    tmpfs: [/ready]
  seed: {image: busybox, command: ["true"]}
volumes: {data: {}}
YAML
write() { expect_code 0 orlop exec -T db sh -c "echo $1 | tee /data/word /anonymous/word /files/word"; }
words() { orlop exec -T db cat /data/word /anonymous/word /files/word | xargs; }
kept() { sed -n 's/.*will be kept as snapshot //p' <<<"$out"; }
temporary() { orlop snapshot ls -q | grep orlop-tmp-; }
on_terminal() { script -qec "exec $ORLOP_BUILD/cli/orlop $*" /dev/null; }
expect_code 0 orlop up
write one
expect_code 0 orlop snapshot create --binds --name one
expect_code 0 orlop snapshot export one one.file

# Two clients wait at the prompt while the other cases run. The second one is killed.
mkfifo waiting killed
for client in waiting killed; do
    script -qec "echo \$\$ >$client.pid; exec $ORLOP_BUILD/cli/orlop restore --from one.file" /dev/null <>"$client" >"$client.out" &
    clients+=($!)
    eventually 'Continue\?' cat "$client.out"
    [ "$client" = killed ] || in_use=$(temporary)
done
kill -9 "$(cat killed.pid)"

case_plan() {
    write two
    expect_code 0 orlop wait seed
    expect_output 0 "run again on the restored data: seed$" orlop restore --from one --dry-run
    expect_absent "unchanged services" "^  service" echo "$out"
    expect_match "the bind mount" "^  .*$PWD/files on node" "$out"
    expect_output 0 "will not be kept" orlop restore --from one --dry-run --no-snapshot
    expect_output 1 "nothing was changed" on_terminal restore --from one <<<n
    expect "the data" "two two two" "$(words)"
}

case_dry_run_checks_the_path() {
    for directory in /data /files; do
        expect_output 5 'does not have "wrod"' orlop restore db --from one --path $directory/wrod --dry-run
        expect_output 0 'path word in' orlop restore db --from one --path $directory/word --dry-run
        expect_absent "an unchecked path" "not check" echo "$out"
    done
}

case_wrong_arguments() {
    expect_output 2 "an app needs --from" orlop restore shop
    expect_output 2 "path does not apply" orlop restore --cluster --path /data
    expect_output 1 "not an Orlop backup" orlop restore --cluster --force --from compose.yaml
    expect_code 0 orlop backup state --unencrypted state.file
    expect_output 2 "use --yes" orlop restore --cluster --force --from state.file
    expect_output 2 "force does not apply" orlop restore --from one --force
    expect_output 5 "no snapshot or file none" orlop restore --from none
    expect_output 1 "data of app shop, not of other" orlop restore other --from ./one.file
    expect_code 0 orlop snapshot create --name 7
    expect_output 2 "use snapshot:7 or backup:7" orlop restore --from 7
    expect_code 0 orlop restore --from snapshot:7 --dry-run
}

case_replaced_data_is_kept() {
    write three
    expect_code 0 orlop restore --from one
    expect "restored" "one one one" "$(words)"
    expect_code 0 orlop restore --from "$(kept)"
    expect "the replaced data" "three three three" "$(words)"
    expect "the write during the stop" three "$(orlop exec -T db cat /data/last)"
}

case_after_a_failed_start() {
    write corrupt
    expect_code 0 orlop snapshot create --binds --name bad
    write four
    expect_output 6 "to get the replaced data back" orlop restore --from bad
    expect_code 0 orlop restore --from "$(kept)"
    expect "the data" "four four four" "$(words)"
}

has_finished() { ! output_matches "kept until it runs" orlop why; }
case_changed_services() {
    expect_code 0 orlop -f compose.yaml -f - up <<<'services: {db: {environment: {A: b}}, extra: {image: busybox, command: ["true"]}}'
    expect_output 0 "service extra, which is removed" orlop restore --from one
    expect_match "a changed service" "service db, which returns to its saved" "$out"
    expect_match "the restarts" "services to restart: db seed$" "$out"
    # Removing a container at once must not leave the restore unfinished.
    expect_code 0 orlop down db
    wait_until 60 has_finished || fail "$(orlop why)"
    expect_code 0 orlop restore db --from one --no-snapshot
    expect "the data" "one one one" "$(words)"
    eventually "no rollback or move to accept" orlop restore --accept
}

case_rejected_release_stays_rejected() {
    expect_code 6 orlop -f compose.yaml -f - up <<<'services: {db: {command: ["false"]}}'
    expect_code 0 orlop snapshot import --name imported one.file
    expect_code 0 orlop restore --from one
    for source in "$(kept)" imported; do
        expect_code 0 orlop restore --from "$source"
    done
    expect "the data" "one one one" "$(words)"
}

case_cordoned_node() {
    local node
    node=$(orlop node ls -q)
    write five
    expect_code 0 orlop node cordon "$node"
    expect_code 0 orlop restore db --from one --no-binds
    expect "the data" "one one five" "$(words)"
    expect_code 0 orlop node activate "$node"
}

case_global_replica_on_a_cordoned_node() {
    local node
    node=$(orlop node ls -q)
    expect_code 0 orlop -p each -f - up <<<'services: {db: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, deploy: {mode: global}}}'
    expect_code 0 orlop -p each exec -T db touch /saved
    expect_code 0 orlop snapshot create --name each each
    expect_code 0 orlop node cordon "$node"
    expect_code 0 orlop restore each --from each --wait-timeout 120
    expect_code 0 orlop -p each exec -T db ls /saved
    expect_code 0 orlop node activate "$node"
    expect_code 0 orlop -p each down -v
}

case_backup() {
    local snapshot
    backup_local "$test_dir/repository"
    write six
    expect_code 0 orlop backup setup "${repository[@]}" --schedule "$never"
    expect_code 0 orlop backup run
    write seven
    expect_code 0 orlop restore shop db --from 1 --path /data/word
    snapshot=$(kept)
    expect "one path" "six seven seven" "$(words)"
    expect_output 0 "using backup 1$" orlop restore --from latest
    expect "the app" "six six six" "$(words)"
    expect_code 0 orlop restore db --from "$snapshot" --path /data/word
    expect "the replaced data" "seven six six" "$(words)"
    expect_output 0 "one-shot service seed runs again" orlop restore --cluster --force --dry-run
}

case_no_room() {
    write large
    yes | head -c 300M >files/large
    expect_output 1 "cannot save the current data.*too full" orlop restore --from one
    expect "the plan promised a snapshot" "large large large" "$(words)"
    disk_leave "$ORLOP_STATE_DIR" 200000
    eventually "will not be kept unless it fits" orlop restore --from one --dry-run
    expect_output 1 "add --allow data-loss:shop" orlop restore --from one
    expect_output 1 "add --allow data-loss:shop" orlop restore --from one --yes
    expect "the refused restores" "large large large" "$(words)"
    expect_output 0 "the replaced data was not kept" orlop restore --from one --allow data-loss:shop
    expect "the plan warned" "one one one" "$(words)"
    rm "$ORLOP_STATE_DIR/filler"
    eventually "no rollback or move to accept" orlop restore --accept
    eventually "will be kept" orlop restore --from one --dry-run
}

case_app_is_down() {
    write eight
    expect_code 0 orlop down
    expect_code 0 orlop restore shop --from one
    expect_code 0 orlop restore shop --from "$(kept)"
    expect "the data" "eight eight" "$(orlop exec -T db cat /data/word /files/word | xargs)"
}

case_tenant_at_its_quota() {
    local acme=(orlop --tenant acme -p notes)
    expect_code 0 orlop tenant create acme --isolation container --tasks 1
    expect_code 0 "${acme[@]}" -f - up <<<'{volumes: {data: {}}, services: {db: {image: busybox, stop_signal: SIGKILL,
        command: [sh, -c, "! ls /data/corrupt && sleep inf"], volumes: ["data:/data"]}}}'
    expect_code 0 "${acme[@]}" snapshot create --name good
    expect_code 0 "${acme[@]}" exec -T db touch /data/corrupt
    expect_code 0 "${acme[@]}" snapshot create --name bad
    expect_output 1 "db did not become healthy" "${acme[@]}" snapshot verify bad
    eventually "administrator can then run .orlop --tenant acme snapshot verify -p notes" orlop status
    expect_code 0 "${acme[@]}" snapshot verify good
    expect_output 1 "quota of tasks" "${acme[@]}" clone notes copy --snapshot good
}

case_backup_of_a_tenant() {
    expect_code 0 orlop --tenant acme -p notes exec -T db rm /data/corrupt
    expect_code 0 orlop --tenant acme -p notes down
    expect_code 0 orlop backup run
    expect "with --tenant" 2 "$(orlop --tenant acme backup ls -q notes)"
    expect "with ORLOP_TENANT" 2 "$(ORLOP_TENANT=acme orlop backup ls -q notes)"
    expect_output 0 "no backup has data of app acme@shop" orlop --tenant acme backup ls shop
    expect_output 0 "^db: started" orlop --tenant acme backup verify notes
}

only_one_is_left() { [ "$(temporary)" = "$in_use" ]; }
case_temporary_snapshots() {
    wait_until 180 only_one_is_left || fail "temporary snapshots: $(temporary)"
    write nine
    expect_code 0 orlop -f compose.yaml -f - up <<<'services: {db: {environment: {A: changed}}}'
    echo y >waiting
    eventually "has changed since this plan was made" cat waiting.out
    expect "the data after an outdated plan" "nine nine nine" "$(words)"
    wait_until 60 eval '! temporary' || fail "temporary snapshots: $(temporary)"

    # The name that the plan offers is taken before the answer.
    local offered
    script -qec "exec $ORLOP_BUILD/cli/orlop restore --from one.file" /dev/null <>waiting >second.out &
    eventually 'Continue\?' cat second.out
    offered=$(grep -o 'shop-before-restore-[0-9-]*' second.out)
    orlop snapshot ls -q | grep -qx "$offered" || expect_code 0 orlop snapshot create --name "$offered"
    echo y >waiting
    eventually "to get the replaced data back" cat second.out
    expect "the data" "one one one" "$(words)"
    expect_empty "temporary snapshots" temporary
}

run_cases "$@"
