#!/bin/bash
# What people do with a container by hand, when it runs on another machine than theirs.
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 2 1
cd "$test_dir" || exit 1
cat >compose.yaml <<'Y'
name: far
services:
  web:
    image: busybox
    command: [sh, -c, "echo begins; read x; echo got $$x; exec sleep inf"]
    stdin_open: true
    stop_signal: SIGKILL
    deploy: {placement: {constraints: [node.hostname == m2]}}
Y
on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail import
on 1 orlop up --wait >out 2>&1 || fail "up: $(cat out)"
here() { on 1 orlop "$@" 2>errors || fail "$*: $(cat errors)"; }

expect_match "where it runs" "far-web-1 .* m2 " "$(here ps)"
code=0
out=$(on 1 orlop exec -T web sh -c 'cat; exit 3' <<<in) || code=$?
expect "exec" "in 3" "$out $code"
on 1 orlop logs -f web >followed &
follower=$!
test_cleanup() { kill "$follower" 2>/dev/null; }
wait_until 20 grep -q begins followed || fail "logs -f shows nothing"
on 1 orlop attach web <<<line >attached 2>&1 &
attached=$!
wait_until 20 grep -q "got line" followed || fail "attach: $(cat attached)"
grep -q "sleep inf" <<<"$(here top)" || fail "top: $(here top)"
echo to >file
here cp file web:/tmp/
here cp web:/tmp/file back
expect "cp both ways" to "$(cat back)"
code=0
out=$(on 1 orlop run --rm -T --quiet web sh -c 'echo once; exit 4' 2>errors) || code=$?
expect "run" "once 4" "$out $code"
here down
wait $attached # it ends with the container, with whatever code that had
echo "all of it, from another machine"
