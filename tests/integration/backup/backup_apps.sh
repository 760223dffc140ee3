#!/bin/bash
# Backups of several apps: each upload is told its parent snapshot, and a dry run knows the tenants' quotas.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
exec </dev/null
restic_intercept "${ORLOP_TEST_RESTIC:-restic}"
node_start >/dev/null
backup_local "$test_dir/repository"
guest() { orlop --tenant acme -p guest "$@"; }
restore() { orlop restore --cluster "$@" "${repository[@]}"; }
newest_snapshot() { plain_restic snapshots --no-lock --json --tag "app=$1" | jq -r 'last.id'; }

notes_up
notes_write saved
expect_code 0 orlop tenant create acme --isolation container
expect_code 0 guest -f - up <<<'{volumes: {data: {}},
    services: {app: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, volumes: ["data:/data"]}}}'
expect_code 0 guest exec -T app dd if=/dev/urandom of=/data/file bs=1M count=3
expect_code 0 orlop backup setup --schedule "$never" "${repository[@]}"

case_restic_does_not_search_for_parents() {
    echo "echo \"\$*\" >>$test_dir/commands" >"$test_dir/hook"
    expect_code 0 orlop backup run
    expect "first uploads" 2 "$(grep -c '^backup.* --force .*app=' "$test_dir/commands")"

    local parent
    parent=$(newest_snapshot notes)
    : >"$test_dir/commands"
    expect_code 0 orlop backup run
    expect_output 0 "parent=$parent .*app=notes" cat "$test_dir/commands"
    expect "uploads with a parent" 2 "$(grep -c '^backup.* --parent=' "$test_dir/commands")"
    expect "listings" 2 "$(grep -c '^snapshots' "$test_dir/commands")"
    rm "$test_dir/hook"
}

case_dry_run_knows_the_quota() {
    expect_code 0 orlop tenant update acme --disk 2m
    expect_code 0 orlop backup run
    expect_output 1 'acme@guest cannot be restored: .* exceed the disk quota of tenant acme' restore --force --dry-run
    expect_output 1 'acme@guest is not restored: .*quota' restore --force --yes
    expect "the other app's data" saved "$(notes_read)"
    expect_output 1 'exceed the disk quota of tenant acme' restore --dry-run

    expect_code 0 orlop tenant update acme --disk 0
    expect_code 0 restore --dry-run
    expect_code 0 restore
    eventually '^3145728$' guest exec -T app stat -c %s /data/file
}

case_volume_that_is_no_longer_mounted() {
    local advice
    shop() { orlop -p shop "$@"; }
    up_with() {
        shop -f - up "${@:2}" <<<"{volumes: {$1: {}}, services: {db: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL,
            volumes: ['$1:/data'], deploy: {update_config: {monitor: 1ms}}}}}"
    }
    expect_code 0 orlop backup setup --schedule "$never" "${repository[@]}" # a restore has paused backups
    expect_code 0 up_with old
    expect_code 0 shop exec -T db sh -c 'echo saved >/data/word'
    expect_code 0 orlop backup run
    expect_code 0 shop exec -T db sh -c 'echo damaged >/data/word'
    expect_code 0 up_with new --allow data-loss:db
    expect_code 0 shop exec -T db sh -c 'echo live >/data/word'
    local db
    db=$(orlop inspect shop-db-1 --format '{{.Id}} {{.State.StartedAt}}')

    read -ra advice < <(orlop data ls --format json | jq -r '.[] | select(.name == "shop_old").restore')
    expect_match "the advice" '^orlop restore shop volume:shop_old --from [0-9]+$' "${advice[*]}"
    expect_output 0 'volume shop_old' "${advice[@]}"
    expect "the container" "$db" "$(orlop inspect shop-db-1 --format '{{.Id}} {{.State.StartedAt}}')"
    expect_output 0 '^live$' shop exec -T db cat /data/word
    expect_output 5 'has finished.* snapshot shop-before-restore-.* has the data' orlop restore shop --undo

    echo "the snapshot of the replaced volume is not one of the whole app"
    local kept
    kept=$(shop snapshot ls -q)
    expect_output 0 "^$kept +shop +none \(data only\) " shop snapshot ls
    expect_output 5 'has no data of service db' orlop restore shop db --from "$kept"
    expect_output 5 "has no service or volume 'shop_new'" orlop restore shop shop_new --from "$kept"

    echo "a later backup has it under another name"
    expect_code 0 orlop backup run
    expect_output 5 'volume shop_old, which is saved with app orlop-volumes' orlop restore shop volume:shop_old --from latest
    expect_code 0 up_with old --allow data-loss:db
    expect_output 0 '^saved$' shop exec -T db cat /data/word

    echo "a mounted volume, from a snapshot"
    expect_code 0 shop snapshot create --name good
    expect_output 0 '^good +shop +all ' shop snapshot ls
    expect_code 0 shop exec -T db rm /data/word
    expect_output 5 'db is a service, and shop_old is a volume' orlop restore shop shop_old db --from good
    expect_output 5 'db is a service, and volume:shop_old is a volume' orlop restore shop db volume:shop_old --from good
    expect_output 5 "snapshot good has no service or volume 'SHOP_OLD'" orlop restore shop SHOP_OLD --from good
    expect_absent "the plan" 'stays stopped' orlop restore shop shop_old --from good --dry-run
    expect_code 0 shop stop
    expect_output 0 'db stays stopped' orlop restore shop shop_old --from good --dry-run
    expect_code 0 orlop restore shop shop_old --from good
    expect_empty "running containers" shop ps -q
    expect_code 0 shop start
    expect_output 0 '^saved$' shop exec -T db cat /data/word

    echo "while the app is down"
    expect_code 0 shop down
    expect_code 0 orlop restore shop shop_old --from good
    expect_absent "apps" shop orlop app ls -q
}

case_tenants_volume_with_the_name_of_its_service() {
    local advice
    store() { orlop --tenant acme -p store "$@"; }
    up_with() {
        store -f - up "${@:2}" <<<"{volumes: {$1: {name: $1}, wal: {}}, services: {db: {image: busybox, command: [sleep, inf],
            stop_signal: SIGKILL, volumes: ['$1:/data', 'wal:/wal'], deploy: {update_config: {monitor: 1ms}}}}}"
    }
    write() { expect_code 0 store exec -T db sh -c "echo $1 | tee /data/word >/wal/word"; }
    words() { store exec -T db cat /data/word /wal/word | xargs; }
    expect_code 0 orlop backup setup --schedule "$never" "${repository[@]}"
    expect_code 0 up_with db
    write saved
    expect_code 0 orlop backup run
    write damaged
    expect_code 0 up_with new --allow data-loss:db
    write live

    read -ra advice < <(orlop data ls --format json | jq -r '.[] | select(.name == "acme@db").restore')
    expect_code 0 "${advice[@]}"
    expect "the words after the advised restore" "live live" "$(words)"
    expect_code 0 up_with db --allow data-loss:db
    expect "the words with that volume" "saved live" "$(words)"

    echo "one path, without the app's name"
    write damaged
    expect_code 0 store restore volume:db --from latest --path /word
    expect "the words" "saved damaged" "$(words)"
    expect_output 5 'name it as volume:store_wal' store restore volume:wal --from latest
    expect_output 5 "has no volume ''" store restore volume: --from latest

    echo "after a volume, that name still means the service"
    expect_output 5 'db is a service, and volume:db is a volume' store restore volume:db db --from latest
    expect_output 5 'db is a service, and store_wal is a volume' store restore store store_wal db --from latest
    expect "the words" "saved damaged" "$(words)"
}
run_cases "$@"
