#!/bin/bash
# A service scales by the connections that it accepts, another by its memory; a killed scheduler and an unchanged `up` undo
# nothing. The rules are in the scenarios of the scheduler.
. "$(dirname "$0")/../../lib/node.sh"
mkdir "$test_dir/app"
cd "$test_dir/app" || exit 1
cat >compose.yaml <<'YAML'
services:
  web:
    image: busybox
    init: true
    command: [httpd, -f, -p, "80"]
    ports: ["127.0.0.1:8080:80"]
    x-orlop: {scale: {max: 2, requests: 1, up_after: 0s, down_after: "${DOWN:-1h}"}}
  large:
    image: busybox
    init: true
    command: [sh, -c, 'head -c 8000000 /dev/zero >/dev/shm/x; exec sleep 1000']
    mem_reservation: 8m
    x-orlop: {scale: {max: 2, memory: 30%, cpu: 900%, up_after: 0s}}
YAML
has() { orlop why "$1" | grep -q "$2 of $2 replicas are ready"; }
asked() { curl -s -o /dev/null 'http://127.0.0.1:8080/[1-20]'; has web 2; }

node_start
import busybox
expect_code 0 orlop up
expect "it begins with its least" 1 "$(orlop ps -q web | wc -l)"
wait_until 60 asked || fail "web does not grow: $(orlop why web)"
wait_until 60 has large 2 || fail "large does not grow: $(orlop why large)"
expect_match "the figure" 'scaled [0-9]+ s ago from 1 to 2 replicas: memory at [0-9]+% .*target: 30%' "$(orlop why large)"
kill -9 "$(holder scheduler)"
expect_code 0 orlop up
expect_match "a step is no revision" 'revision 1, nothing changed' "$out"
expect "and is not undone" 2 "$(orlop ps -q web | wc -l)"
expect_match "after the kill" 'from 1 to 2 replicas: requests at' "$(orlop why web)"
expect_code 1 orlop scale web=1
expect_match "scale" 'web is autoscaled from 1 to 2' "$out"
first=$(orlop ps -q app-web-1)
DOWN=1s expect_code 0 orlop up
wait_until 60 has web 1 || fail "web does not shrink: $(orlop why web)"
expect "other windows replace nothing" "$first" "$(orlop ps -q app-web-1)"
expect_code 0 orlop down
