#!/bin/bash
# The morning after, in headless Chromium: tests/page/morning.mjs finds last night's errors and the commit that caused them.
# libfaketime sets the node's clock back for the night. ORLOP_PAGE_SHOTS=DIRECTORY saves screenshots.
faketime=$(compgen -G '/usr/lib/*/faketime/libfaketimeMT.so.1' | head -n 1)
[ -n "$faketime" ] || { echo "SKIP: needs libfaketime"; exit 77; }
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/page/needs.sh
. "$test_root/tests/page/needs.sh"
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
PATH=$PATH:/usr/sbin command -v haproxy >/dev/null || { echo "SKIP: needs haproxy"; exit 77; }
mount -t tmpfs tmpfs /dev/shm || fail "mount /dev/shm" # libfaketime leaves files there
ASAN_OPTIONS+=:verify_asan_link_order=0:allocator_release_to_os_interval_ms=-1
test_cleanup() { gitea_stop; }
gitea_start 127.0.0.1
repository shop

start_hours_ago() {
    LD_PRELOAD=$faketime FAKETIME=-$1h FAKETIME_DONT_FAKE_MONOTONIC=1 NO_FAKE_STAT=1 node_start >/dev/null
}
# release STATUS SUBJECT [SERVICE]
release() {
    echo "server { return $1 page; }" >site.conf
    cat >compose.yaml <<'YAML'
services:
  web:
    image: nginx
    restart: always
    volumes: ["./site.conf:/etc/nginx/conf.d/default.conf:ro"]
    stop_signal: SIGKILL
    deploy: {update_config: {monitor: 1ms}}
    x-orlop: {route: "http://shop.test"}
YAML
    [ -z "${3-}" ] || sed -i "s/^  web:/  $3:/" compose.yaml
    push "$2"
}
get() { curl -s -o /dev/null -w '%{http_code}\n' -H 'Host: shop.test' "http://127.0.0.1/$1"; }
requests() { orlop route stats --format json | jq 'map(.total.requests) | add'; }
# serve STATUS: deploys the last commit, gets 100 responses, and stops the node
serve() {
    expect_code 0 orlop source sync shop
    eventually "^$1" get ''
    eventually "^shop +running" orlop app ls
    get '[1-100]' >/dev/null
    eventually '^[0-9]{3}' requests
    node_stop >/dev/null
}

start_hours_ago 14
import nginx
expect_code 0 orlop route set --node "$(orlop node ls -q)"
release 200 "Open the shop"
add_approved shop
serve 200

GIT_AUTHOR_NAME='Night & Co' release 500 'Speed up <img src=x onerror=alert(1)> `checkout`'
export BAD_COMMIT=$commit
start_hours_ago 9
serve 500

release 200 "Revert the checkout" site # the errors of a service that is gone must stay
start_hours_ago 4
serve 200

node_start >/dev/null
BUSYBOX=$images/busybox.tar in_browser morning.mjs || fail "the morning after"
