#!/bin/bash
# A broken preview causes no problem and no chat message, but `why` explains it.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
unset HTTP_PROXY HTTPS_PROXY ALL_PROXY http_proxy https_proxy all_proxy
node_start
import busybox
mkdir "$test_dir/shop" && cd "$test_dir/shop" || exit 1
"$test_root/tests/integration/monitoring/webhooks.py" 127.0.0.1 8000 "$PWD" >receiver &
receiver=$!
test_cleanup() { kill "$receiver" && wait "$receiver"; }
wait_until 30 grep -q listens receiver || fail "no receiver"
cat >compose.yaml <<'YAML'
services:
  web:
    image: busybox
    command: [sh, -c, 'until [ -e /data/broken ]; do sleep 0.1; done; exit 3']
    restart: always
    stop_signal: SIGKILL
    volumes: ["data:/data"]
    deploy: {update_config: {monitor: 1ms}}
volumes: {data: }
YAML
expect_code 0 orlop up
expect_code 0 orlop preview enable shop --domain pre.test
expect_code 0 orlop webhook add team http://127.0.0.1:8000/team --payload slack --kind 'problem.*' --kind app.applied --kind service.update
expect_code 0 orlop preview up a

orlop -p shop-a exec -T web touch /data/broken </dev/null # the container may exit before this does
eventually service.crash_loop orlop -p shop-a why web
expect_code 0 orlop status
expect_absent "events" problem.opened orlop events --no-follow

# Messages are sent in order, so the one about the original shows that none is still queued.
expect_code 0 orlop up -d --force-recreate
eventually 'app.applied shop: ' cat team.chat
expect_absent "the chat" shop-a cat team.chat
