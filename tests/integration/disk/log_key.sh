#!/bin/bash
# A scheduler that cannot create the key of its Raft log starts, but writes no secret in plain text.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
mkdir -p "$ORLOP_STATE_DIR/cluster/key.new" # blocks the key's temporary file
chmod -R 700 "$ORLOP_STATE_DIR"
node_start >/dev/null

case_refused_without_the_key() {
    expect_output 1 'cannot create the encryption key' orlop secret create password - <<<swordfish
}

case_encrypted_once_the_key_exists() {
    rmdir "$ORLOP_STATE_DIR/cluster/key.new"
    expect_code 0 orlop secret create password - <<<swordfish
    expect_code 1 grep -r swordfish "$ORLOP_STATE_DIR/raft"
    node_stop >/dev/null
    node_start >/dev/null
    expect_output 0 password orlop secret ls
}
run_cases "$@"
