#!/bin/bash
# `network_mode: bridge` and `default` give a container a network, separate from the app's default network as in Docker.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
mkdir "$test_dir/app" && cd "$test_dir/app" || exit 1
node_start
import busybox
cat >compose.yaml <<'YAML'
x-server: &server {image: busybox, command: [httpd, -f, -h, /etc], stop_signal: SIGKILL}
services:
  one: {<<: *server, hostname: first, network_mode: bridge, ports: ["8081:80"]}
  two: {<<: *server, hostname: second, network_mode: default, ports: ["8082:80"], links: ["one:alias"]}
  sidecar: {<<: *server, command: [sleep, "100000"], network_mode: "service:one"}
  usual: *server
YAML
expect_code 0 orlop up
serves() { [ "$(curl -sm 2 "http://127.0.0.1:$1/hostname")" = "$2" ]; }
wait_until 10 serves 8081 first || fail "the port of network_mode: bridge does not respond"
wait_until 10 serves 8082 second || fail "the port of network_mode: default does not respond"
expect "a link's alias" first "$(orlop exec -T two wget -qO- http://alias/hostname)"
expect_match "the default route" '^default via' "$(orlop exec -T sidecar ip route)"
expect_code 1 orlop exec -T usual nc -w 1 "$(orlop exec -T one hostname -i)" 80 </dev/null
expect "config shows the file's networks" default "$(orlop config --networks)"
expect_code 0 orlop down
expect_absent "networks after down" app_ orlop network ls
