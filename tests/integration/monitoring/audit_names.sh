#!/bin/bash
# Audit records name the image of a build, and the caller's node even while its agent is not connected.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
unset SUDO_USER
node_start
cd "$test_dir" || exit 1
field_of() { orlop audit --format json | jq -er --arg action "$1" "map(select(.action == \$action)) | last | .$2"; }

case_build() {
    printf 'FROM scratch\nCOPY file /\n' >Dockerfile
    mkdir context && touch context/file && mv Dockerfile context
    echo 'services: {web: {image: built, build: {context: context, network: none}}}' >compose.yaml
    expect_code 0 orlop -p shop build
    expect_match "the target" "^name=.*built" "$(field_of image-import target)"
}

case_agent_disconnected() {
    local agent node
    node=$(orlop node ls -q)
    agent=$(holder agent)
    kill -STOP "$agent"
    kill -KILL "$(holder scheduler)"
    echo value >value
    wait_until 60 orlop secret create key value
    kill -CONT "$agent"
    expect "the user" "local root@$node" "$(field_of content-create user)"
}
run_cases "$@"
