#!/bin/bash
# A release that renames a volume needs consent, because its data stays behind. Backups keep saving that data.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
node_start >/dev/null
import busybox
backup_local "$test_dir/repository"
expect_code 0 orlop backup setup "${repository[@]}" --schedule "$never"

# up VOLUME COMMAND-OF-WEB [KEYS-OF-DB]
up() {
    orlop -p shop -f - up ${option:+"$option"} <<<"{volumes: {$1: {}}, services: {
        db: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, volumes: ['$1:/data'], ${3-}},
        web: {image: busybox, command: $2, depends_on: [db], stop_signal: SIGKILL, deploy: {update_config: {failure_action: pause}}}}}"
}
expect_code 0 up old "sleep 1d"
expect_code 0 orlop -p shop exec -T db sh -c 'echo kept >/data/word'
expect_code 0 orlop snapshot create shop --name before
left_behind="db leaves its data behind in volume shop_old, and gets volume shop_new at /data"
option=--dry-run expect_output 1 "data-loss: $left_behind" up new "sleep 1d"
# db joins the accepted release with its new volume, and web is rejected.
option=--allow=data-loss:db expect_code 6 up new 'sh -c false'
expect_match "the warning" "$left_behind" "$out"
expect_code 0 orlop backup run
[[ $out != *"not saved"* ]] || fail "$out"
expect_output 0 '^kept$' plain_restic dump --tag app=shop latest /shop/volume-shop_old/data/word
expect_output 1 "data-loss: db leaves its data behind in volume shop_new, and gets volume shop_old at /data" orlop restore shop --from before --dry-run

expect_output 0 '^shop_old .* unused' orlop data ls shop

expect_code 0 orlop -p shop down
expect_output 1 "data-loss: db leaves its data behind in volume shop_new, and gets volume shop_newer" up newer "sleep 1d"
option=--allow=data-loss:db expect_code 0 up newer "sleep 1d"
expect_output 0 '^shop_new .* unused' orlop data ls shop
touch "$ORLOP_STATE_DIR/volumes/swapfile"
expect_output 0 '^shop_new ' orlop volume ls
expect_code 0 orlop volume rm shop_new shop_old

expect_code 0 orlop -p shop down -v
expect_code 0 up private "sleep 1d" 'x-orlop: {backup: false}'
option=--allow=data-loss:db expect_code 6 up new 'sh -c false'
expect_output 0 "not saved: volume shop_private.*backup: false" orlop backup run
