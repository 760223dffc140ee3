#!/bin/bash
# One app has more than anybody needs, and another one does not notice: its client asks its server all the time, by the
# virtual address and by a published port, while thousands of replicas start, through a power cut, and as they go.
#
# By hand alone: ORLOP_REPLICAS=1100 (more than one chain, one packet or one list had room for once), or 3000, which want about 8 GiB. It starts as many
# processes, and asks for a node that is never late.
[ -n "${ORLOP_REPLICAS-}" ] || { echo "SKIP: a long form: ORLOP_REPLICAS=1100"; exit 77; }
. "$(dirname "$0")/../../lib/node.sh"
replicas=$ORLOP_REPLICAS
mkdir "$test_dir/small" "$test_dir/big"
cat >"$test_dir/small/compose.yaml" <<'YAML'
services:
  web:
    image: busybox
    command: sh -c 'mkdir -p /www && echo here >/www/index.html && exec httpd -f -p 80 -h /www'
    ports: ["127.0.0.1:8085:80"]
    stop_grace_period: 0s
    restart: unless-stopped
  client:
    image: busybox
    command: sh -c 'while sleep 0.1; do timeout 20 wget -q -O /dev/null http://web/ && echo ok || echo failed; done'
    stop_grace_period: 0s
    restart: unless-stopped
    depends_on: [web]
YAML
cat >"$test_dir/big/compose.yaml" <<YAML
services:
  w:
    image: busybox
    command: sleep 1000000
    ports: ["8100:80", "127.0.0.1:8101:80"]
    stop_grace_period: 0s
    restart: unless-stopped
    deploy: {replicas: $replicas}
networks:
  default: {ipam: {config: [{subnet: 10.85.0.0/18}]}}
YAML
small() { (cd "$test_dir/small" && orlop "$@"); }
big() { (cd "$test_dir/big" && orlop "$@"); }
ready() { big why w | grep -qx "w: $replicas of $replicas replicas are ready"; }
answers() { curl -sf --max-time 20 http://127.0.0.1:8085/ | grep -qx here; }
asked() { small logs --no-log-prefix client | grep -cx "$1"; }
still_asks() {
    local before
    before=$(asked ok)
    more() { [ "$(asked ok)" -gt "$((before + 3))" ]; }
    wait_until 60 more || fail "the small app's client hears nothing $1"
    wait_until 60 answers || fail "the small app's port does not answer $1"
}
down() { ! orlop node ls | grep -qw up; }

node_start
import busybox
small up -d >/dev/null || fail "up of the small app"
wait_until 60 answers || fail "the small app does not answer"

big up -d >/dev/null || fail "up of $replicas replicas"
wait_until 600 ready || fail "not all replicas run: $(big why w | tail -n 5)"
still_asks "beside $replicas replicas"
expect "requests that failed meanwhile" 0 "$(asked failed)"
expect "times that the node was called down" 0 "$(grep -c 'ev=node.down' "$ORLOP_RUN_DIR/logs/scheduler.log")"

power_cut
node_start
still_asks "after a power cut"
wait_until 600 ready || fail "not all replicas run again: $(big why w | tail -n 5)"

big down >/dev/null || fail "down of $replicas replicas"
still_asks "after $replicas replicas have gone"
expect_empty "what is left of them" big ps -q
