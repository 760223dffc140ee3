#!/bin/bash
# A node that pulls for its tasks: the image was removed behind the app's back, and the login came with the revision.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/registry.sh"
test_cleanup() { registry_stop_all; }
export DOCKER_CONFIG=$test_dir/docker ORLOP_TEST_PAUSE_MS=100
image=localhost:5001/tools/busybox:1
registry_start private 5001 tls login
registry_put private 5001 "oci-archive:$images/busybox.tar" tools/busybox:1
node_start
cd "$test_dir" || exit 1
cat >compose.yaml <<YAML
name: a
services:
  web: {image: "$image", command: [sleep, "100000"], stop_grace_period: 1s}
YAML
printf %s "$registry_password" | orlop login -u "$registry_user" --password-stdin localhost:5001 >out 2>&1 || fail "login: $(cat out)"
orlop up --wait >out 2>&1 || fail "up: $(cat out)"
rm -r "$DOCKER_CONFIG" # the client has no part in what follows
sent=$(registry_bytes private)
runs() { orlop exec -T web true </dev/null; }
# anew: a container whose image is gone starts again
anew() {
    expect_code 0 orlop stop
    node_stop
    rm -r "$ORLOP_STATE_DIR/images" || fail "cannot remove the image store"
    node_start
    orlop start >out 2>&1
}
anew
wait_until 60 runs || fail "it does not run again: $(orlop why web)"
[ "$(registry_bytes private)" -gt "$sent" ] || fail "the node has pulled nothing"
grep -rqF "$registry_password" "$ORLOP_RUN_DIR/logs" && fail "the password is in a log"

registry_stop private
anew
says_why() { orlop why web | grep -q 'localhost:5001 does not respond: Connection refused'; }
wait_until 60 says_why || fail "why: $(orlop why web)"
registry_start private 5001 tls login
wait_until 120 runs || fail "it does not run once its registry is back: $(orlop why web)"
orlop down >out 2>&1 || fail "down: $(cat out)"

# A registry that gives a kilobyte at a time is slow for those alone who pull from it, though others want the same layers.
registry_start plain 5002
registry_put plain 5002 "oci-archive:$images/nginx.tar" web/nginx:1
mkdir trickle
python3 "$test_root/tests/lib/trickle.py" 5003 http://127.0.0.1:5002 >trickle/log 2>&1 &
echo $! >trickle/pid
listens() { grep -q listens trickle/log; }
wait_until 30 listens || fail "trickle.py: $(cat trickle/log)"
orlop pull localhost:5003/web/nginx:1 >slow 2>&1 &
slow=$!
loads() { find "$ORLOP_STATE_DIR" -path '*/tmp/parts/*' -size +3k | grep -q .; }
wait_until 60 loads || fail "the slow registry gives nothing: $(cat slow trickle/log)"
orlop pull localhost:5002/web/nginx:1 >fast 2>&1 &
fast=$!
has_ended() { ! kill -0 $fast 2>/dev/null; }
wait_until 120 has_ended || fail "a pull waits for a stranger's: $(cat fast)"
wait $fast || fail "pull: $(cat fast)"
kill -0 $slow || fail "the slow pull has ended: $(cat slow)"
kill $slow
wait $slow 2>/dev/null
node_stop
echo "pull_node: ok"
