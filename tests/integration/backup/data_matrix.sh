#!/bin/bash
# Each kind of data against each command that moves, saves or removes it, with the app up and down.
# A case is generated from each row of the table. ORLOP_DATA_KINDS selects the columns; vm-disk needs micro-VMs.
# With ORLOP_DATA_LAYOUT=own-disk, the volumes of each node are on a file system of their own.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
# shellcheck source=tests/lib/data.sh
. "$test_root/tests/lib/data.sh"
IFS=, read -ra kinds <<<"${ORLOP_DATA_KINDS:-volume,anonymous,bind,mount}"

# The rows run in order. A cell names a check_* function.
table='
command          volume    anonymous bind      mount     vm-disk
write            listed    listed    listed    listed    listed
drain            intact    intact    intact    intact    intact
volume_rm        intact    intact    intact    intact    intact
restart          intact    intact    intact    intact    intact
snapshot         snapshot  snapshot  snapshot  named     snapshot
restore_snapshot intact    intact    intact    intact    intact
restore_file     intact    intact    intact    intact    intact
rebalance        intact    intact    intact    intact    intact
backup           saved     saved     saved     named     saved
restore_backup   intact    intact    intact    intact    intact
move             moved     moved     moved     intact    moved
node_rm          moved     moved     moved     intact    moved
prune            intact    intact    intact    intact    intact
update           intact    intact    intact    intact    empty
undo_update      intact    intact    intact    intact    intact
down             listed    unlisted  listed    listed    unlisted
undo_down        intact    intact    intact    intact    intact
down_again       listed    unlisted  listed    listed    unlisted
node_rm_down     listed    unlisted  listed    listed    unlisted
prune_down       listed    unlisted  listed    listed    unlisted
backup_down      saved     unlisted  saved     named     unlisted
path_down        listed    unlisted  listed    listed    unlisted
clone_down       cloned    unlisted  cloned    listed    unlisted
volume_rm_down   unlisted  unlisted  listed    listed    unlisted
restore_down     intact    empty     intact    intact    empty
restore_cluster  intact    empty     intact    intact    empty
renew            intact    empty     intact    intact    empty
rm               intact    empty     intact    intact    empty
scale_down       intact    empty     intact    intact    empty
down_volumes     unlisted  unlisted  unlisted  unlisted  unlisted'

check_listed() { eventually '^true$' entry "$1" '.size_known and .size_bytes > 0'; }
check_unlisted() { expect_empty "$1 in the inventory" entry "$1" .name; }
check_intact() { expect "the word of $1" precious "$(read_word "$1")"; }
check_empty() { expect "the word of $1" nothing "$(read_word "$1")"; }
check_moved() { check_intact "$1" && eventually '^m2$' entry "$1" .node; }
check_snapshot() { expect "snapshots of $1" 1 "$(entry "$1" .snapshots)"; }
check_saved() { expect "the backup of $1" "$backups" "$(entry "$1" .backup)"; }
check_cloned() { expect "the clone's word of $1" precious "$(on 1 orlop -p copy exec -T "$1" cat /data/word)"; }
check_named() { expect_match "the omission of $1" 'file system mounted at disk' "$report"; }

mapfile -t saved_kinds < <(printf '%s\n' "${kinds[@]}" | grep -vx mount)
node_options=()
[[ ${kinds[*]} != *vm-disk* ]] || node_options=(--microvm-emulation)
await_suspension() { [[ ${kinds[*]} != *vm-disk* ]] || eventually '[Ss]uspended' o ps vm-disk; }
restore_from() {
    for kind in "${saved_kinds[@]}"; do write_word "$kind" damaged; done
    expect_code 0 o restore shop "${kinds[@]}" --from "$1"
}
do_write() { for kind in "${kinds[@]}"; do write_word "$kind" precious; done; }
do_drain() {
    await_suspension
    expect_output 1 'has the only copy of' o node drain --wait-timeout 1 m1
    expect_code 0 o node activate m1
}
do_volume_rm() { expect_output 1 'use' o volume rm shop_data; }
do_restart() { expect_code 0 o restart; }
do_snapshot() {
    await_suspension
    expect_code 0 o snapshot create --binds --name first shop
    report=$out
}
do_restore_snapshot() { restore_from first; }
do_restore_file() {
    expect_code 0 o snapshot export first "$test_dir/exported"
    expect_code 0 o snapshot rm first
    restore_from "$test_dir/exported"
}
do_rebalance() {
    o restore shop --accept >/dev/null 2>&1 # the last restore may be over already
    expect_code 0 o node rebalance
}
do_backup() {
    expect_code 0 o backup run
    backups=$(o backup ls -q shop) report=$(o backup status)
    expect_empty "backups of another app" o backup ls -q other
}
do_restore_backup() { restore_from latest; }
do_move() {
    await_suspension
    for kind in "${kinds[@]}"; do
        if [ "$kind" = mount ]; then expect_output 1 'mounted at disk' o move --binds mount m2; else expect_code 0 o move --binds "$kind" m2; fi
    done
}
# Removing a node that is up is always refused, so the node is stopped first.
refuse_node_rm() {
    o restore shop --accept >/dev/null 2>&1 # the last move may be over already
    expect_code 0 machine_stop 2
    eventually 'm2 +down' o node ls
    expect_output 1 'node m2 has .*--force' o node rm m2
    expect_code 0 on 2 orlop dev --detach "${node_options[@]}"
    wait_until 60 cluster_is 2 1 || fail "m2 does not return"
}
do_node_rm() {
    refuse_node_rm
    expect_code 0 o restart # the services have no restart policy
}
do_node_rm_down() { refuse_node_rm; }
do_prune_down() { expect_empty "pruned volumes" o volume prune -f; }
do_prune() {
    expect_empty "pruned volumes" o volume prune -af
    expect_output 1 'app shop uses this data' o data rm "$project/files"
    expect_output 1 'app shop uses this data' on 1 env -C "$project" orlop data rm ./files/
    expect_output 5 'no such node: m9' o data ls --node m9
    expect_output 0 'no data of app shpo' on 1 orlop data ls shpo
}
do_update() {
    sed -i "s/V: '1'/V: '2'/" "$test_dir/home1/shop/compose.yaml"
    [[ ${kinds[*]} != *vm-disk* ]] || expect_output 0 'vm-disk-1 .*the disk of its micro-VM is deleted' up --dry-run
    expect_code 0 up
    [[ ${kinds[*]} != *vm-disk* ]] || expect_match "the warning" 'replaces the disk of micro-VM shop-vm-disk-1; a snapshot keeps' "$out"
}
do_down() {
    o restore shop --accept >/dev/null 2>&1 # the last restore may be over already
    expect_code 0 o down
}
removal_snapshot() { o snapshot ls -q | grep ^shop-removed | tail -n 1; }
do_undo_update() {
    sed -i "s/V: '1'/V: '2'/" "$test_dir/home1/shop/compose.yaml"
    [[ ${kinds[*]} == *vm-disk* ]] || return 0
    eventually removed removal_snapshot
    expect_code 0 o restore --from "$(removal_snapshot)"
}
do_undo_down() {
    expect_code 0 up
    expect_code 0 o restore --from "$(removal_snapshot)"
}
do_down_again() { do_down; }
# restore_path DIRECTORY ARGS...: restores only the word in DIRECTORY, and keeps the replaced one
restore_path() {
    echo changed | tee "$1/word" >"$1/other"
    expect_code 0 on 1 orlop restore "${@:2}" --from latest
    expect "the files in $1" "precious changed" "$(cat "$1/word" "$1/other" | xargs)"
    expect_code 0 on 1 orlop restore "${@:2}" --from "$(sed -n 's/.*will be kept as snapshot //p' <<<"$out")" --dry-run
}
do_backup_down() {
    expect_code 0 o volume create spare
    echo precious >"$test_dir/1/state/volumes/spare/_data/word"
    do_backup
    expect_code 0 o volume rm spare
    expect_code 0 on 1 orlop restore orlop-volumes spare --from latest
    expect "a volume of no app" precious "$(cat "$test_dir/1/state/volumes/spare/_data/word")"
    restore_path "$test_dir/1/state/volumes/spare/_data" orlop-volumes spare --path /word
    expect_code 0 o volume rm spare
}
do_path_down() {
    restore_path "$test_dir/2/state/volumes/shop_data/_data" shop volume --path /data/word
    restore_path "$test_dir/home2/shop/files" shop bind --path /data/word
    expect_code 0 o restore shop bind --from latest
    expect "only that service" "word, other word" "$(cd "$test_dir/home2/shop/files" && echo *), $(cd "$test_dir/2/state/volumes/shop_data/_data" && echo *)"
    expect_empty "apps" o app ls -q
}
do_clone_down() {
    expect_output 0 '^volume: started' o backup verify shop
    expect_code 0 o clone shop copy volume bind --backup latest
}
do_volume_rm_down() {
    expect_code 0 on 1 orlop -p copy down -v
    expect_code 0 o volume rm shop_data
}
do_restore_down() {
    expect_code 0 rm -r "$test_dir/home2/shop/files" "$test_dir/home1/shop/"{compose.yaml,.env}
    expect_code 0 o restore shop --from latest --no-binds
    expect ".env" UNUSED=1 "$(cat "$test_dir/home1/shop/.env")"
    expect_code 0 up
}
# A host path that has vanished keeps its last copy, although retention keeps one backup.
do_restore_cluster() {
    do_down
    [[ ${kinds[*]} != *mount* ]] || expect_code 0 o data rm "$project/media"
    expect_code 0 rm -r "$test_dir/home2/shop/files"
    saved_at() { o restore shop bind --from latest --dry-run | grep -o 'saved at.*'; }
    expect_code 0 saved_at
    local before=${out##*$'\n'}
    expect_output 1 'files is missing on node m2' o backup run
    expect "the time of the older copy" "$before" "$(saved_at)"
    expect_code 0 o volume rm shop_data
    expect_code 0 on 1 orlop restore --cluster --force --yes --from 3
    expect_code 0 up
}
do_renew() { do_write && expect_code 0 up -V --force-recreate; }
do_rm() { do_write && expect_code 0 o rm -sf && expect_code 0 up; }
do_scale_down() {
    do_write
    expect_code 0 o scale "${kinds[@]/%/=0}" --allow data-loss
    expect_code 0 o scale "${kinds[@]/%/=1}"
}
do_down_volumes() { do_down && expect_code 0 o down -v; }

case_tenant() {
    tenant() { on 1 orlop --tenant acme "$@"; }
    expect_code 0 o tenant create acme --isolation container
    expect_code 0 tenant -p notes -f - up <<<'{volumes: {data: {}},
        services: {db: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, environment: [KEY=kept-with-data], volumes: ["data:/data"]}}}'
    expect_code 0 tenant -p notes down
    expect "its entries" "notes_data notes unused 0 B" "$(tenant data ls --format '{{.Name}} {{.App}} {{.State}} {{.Size}}')"
    expect_output 0 '^acme@notes_data$' on 1 orlop data ls -q
    expect_absent "the data of shop" notes_data o data ls -q
    expect_output 5 'no such data' tenant data rm "$project/files"
    expect_code 0 o backup state --unencrypted "$test_dir/with-data"
    expect_code 0 tenant -p notes down -v
    expect_code 0 o backup state --unencrypted "$test_dir/without-data"
    expect "states with its definition" "$test_dir/with-data" "$(grep -l kept-with-data "$test_dir"/with*-data)"
}

# run_row COMMAND CELL...
run_row() {
    local row=("$@") i
    "do_$1"
    for ((i = 1; i < $#; i++)); do
        [[ " ${kinds[*]} " != *" ${columns[i]} "* ]] || "check_${row[i]}" "${columns[i]}"
    done
}
rows=()
{
    read -r _ && read -ra columns
    while read -r name cells; do
        eval "case_$name() { run_row $name $cells; }"
        rows+=("$name")
    done
} <<<"$table"
data_cluster "${kinds[@]}"
run_cases tenant "${rows[@]}"
