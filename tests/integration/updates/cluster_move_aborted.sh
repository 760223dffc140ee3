#!/bin/bash
# After `canary abort`, `move` takes the files of the accepted container, wherever the canary ran.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 2 1
orlop() { on 1 env orlop "$@"; }
cd "$test_dir" || exit 1
import busybox
cat >compose.yaml <<'YAML'
services:
  site:
    image: busybox
    command: [httpd, -f]
    environment: {V: "${V:-1}"}
    stop_signal: SIGKILL
    deploy: {update_config: {monitor: 1ms}, placement: {constraints: ["node.hostname != ${AVOID:-none}"]}}
    x-orlop: {route: "http://$COMPOSE_PROJECT_NAME.test", canary: {share: 50%, duration: 1h}}
YAML
expect_code 0 orlop route set --node m1

nodes() { orlop ps --format '{{.Node}}' | xargs; }
# abort_canary APP NODE: the accepted container runs on m1, and the canary avoids NODE
abort_canary() {
    export COMPOSE_PROJECT_NAME=$1
    expect_code 0 orlop node cordon m2
    expect_code 0 orlop up
    expect_code 0 orlop node activate m2
    expect_code 0 orlop exec -T site sh -c 'echo kept >/file' </dev/null
    V=2 AVOID=$2 expect_code 0 orlop up -d
    eventually "^$1 .*serving" orlop canary ls
    expect_code 0 orlop canary abort
    eventually '^m1$' nodes
}
moves() {
    expect_code 0 orlop move "$@" site m2
    expect "the node" m2 "$(nodes)"
    expect "the release and its file" "1 kept" "$(orlop exec -T site sh -c 'echo $V $(cat /file)' </dev/null)"
}

case_canary_on_the_target() { abort_canary target m1 && moves; }
case_canary_on_the_same_node() { abort_canary same m2 && moves; }
case_stopped_service() {
    abort_canary stopped m1
    expect_code 0 orlop stop
    expect_output 1 "add --allow starts-stopped:site$" orlop move site m2
    expect_empty "the stopped service" orlop ps -q --status running
    moves --allow starts-stopped:site
}
run_cases "$@"
