#!/bin/bash
# A volume that no replica mounts, but a one-off container does: a backup saves it, also if the container is of another app.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
node_start >/dev/null
import busybox
backup_local "$test_dir/repository"
expect_code 0 orlop backup setup "${repository[@]}" --schedule "$never"

# compose APP VOLUMES ARG...
compose() {
    orlop -p "$1" -f - "${@:3}" <<<"{volumes: {$2}, services: {
        web: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL},
        tool: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, profiles: [tools], volumes: ['work:/work']}}}"
}
# start_tool APP VOLUMES: sets $tool
start_tool() {
    expect_code 0 compose "$1" "$2" up -d
    tool=$(compose "$1" "$2" run -d tool) || fail "cannot start the one-off container"
    wait_until 60 orlop exec "$tool" true || fail "$tool does not run"
}

start_tool shop 'work: {}'
expect_code 0 orlop exec "$tool" sh -c 'echo kept >/work/word'
expect_code 0 orlop backup run
[[ $out != *"not saved"* ]] || fail "$out"
expect_output 0 '^kept$' plain_restic dump --tag app=shop latest /shop/volume-shop_work/data/word

start_tool other 'work: {external: true, name: shop_work}'
expect_code 0 orlop exec "$tool" sh -c 'echo shared >/work/word'
expect_code 0 orlop backup run
[[ $out != *"not saved"* ]] || fail "$out"
expect_output 0 '^shared$' plain_restic dump --tag app=shop latest /shop/volume-shop_work/data/word
