#!/bin/bash
# The server of a database loses power while it is the leader. A chat gets one incident, and no advice to roll back.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
command -v haproxy /usr/sbin/haproxy >/dev/null || { echo "SKIP: needs haproxy"; exit 77; }
unset HTTP_PROXY HTTPS_PROXY ALL_PROXY http_proxy https_proxy all_proxy
cd "$test_dir" || exit 1
cluster_new 3
old=$(leader)
at=$((old % 3 + 1))
"$test_root/tests/integration/monitoring/webhooks.py" "$(address 254)" 8000 "$PWD" >receiver &
helpers=($!)
test_cleanup() { kill "${helpers[@]}" && wait "${helpers[@]}"; }
ask() { on "$at" orlop "$@" </dev/null; }
status() { ask status --format json | jq -r "$1"; }
chat() { jq -r .text team.chat; }
headings() { jq -r '.text | split("\n")[0]' team.chat; }
request() { curl -s --noproxy '*' -m 2 -o /dev/null -w '%{http_code}\n' -H 'Host: shop.test' "http://$(address "$at")/cgi-bin/x"; }
send_load() { while :; do request & sleep 0.5; done >/dev/null; }

wait_until 30 grep -q listens receiver || fail "no receiver"
expect_code 0 ask image import "$images/busybox.tar" busybox
expect_code 0 ask route set --node "m$at"
cat >compose.yaml <<YAML
name: shop
services:
  db:
    image: busybox
    command: [sh, -c, "echo row >/data/index.html; exec httpd -f -h /data"]
    stop_signal: SIGKILL
    restart: always
    volumes: ["data:/data"]
    deploy: {placement: {constraints: ["node.hostname \${DB_NODE}"]}, update_config: {monitor: 1ms}}
    x-orlop: {standby: {every: 5s, max_loss: 1h, after: 60s}}
  web:
    image: busybox
    command: [sh, -c, 'mkdir -p /cgi-bin; printf "#!/bin/sh\ntimeout 1 wget -qO /dev/null db || echo Status: 500 Error; echo Server: x; echo" >/cgi-bin/x; chmod +x /cgi-bin/x; exec httpd -f']
    environment: [DB_NODE]
    stop_signal: SIGKILL
    depends_on: [db]
    deploy: {placement: {constraints: [node.hostname == m$at]}, update_config: {monitor: 1ms}}
    x-orlop: {route: "http://shop.test"}
volumes: {data: }
YAML
# The second release changes web, so a rollback is possible and would look plausible.
for DB_NODE in "== m$old" "!= none"; do
    export DB_NODE
    expect_code 0 ask up
done
eventually "^m$old true healthy\$" status '"\(.standbys[0] | "\(.primary) \(.automatic)") \(.health)"'
expect "the leader" "$old" "$(leader "$at")"
eventually 200 request
send_load &
helpers+=($!)
expect_code 0 ask webhook add team "http://$(address 254):8000/team" --payload slack
ask webhook add pager "http://$(address 254):8000/pager" --kind 'problem.*' >pager.secret || fail "webhook add"
touch team.chat

echo "== the outage"
machine_kill "$old"
eventually "^\[critical\] outage: node.down: node m$old is down" headings
expect_match "the plan" "Orlop will fail over to the standby on node m. by itself in about [0-9]+ s" "$(chat)"
eventually '^    critical  route.errors  shop/web ' ask status
ask status
expect "problems without a cause" node.down "$(status '.problems[] | select(.cause == "") | .code')"
expect_absent "the remedies" rollback status '.problems[].remedy'

echo "== the failover"
eventually 200 request
wait_until 300 output_matches 'outage ended, cause remains' headings || fail "no second message: $(chat; ask status)"
expect_match "the lost writes" failover.writes_lost "$(chat)"

echo "== the server returns"
machine_on "$old" && machine_boot "$old"
eventually 'recovered, warnings remain' headings
chat
expect "messages" 3 "$(wc -l <team.chat)"
expect_absent "advice" 'rollback|orlop failover' chat
expect_match "a JSON receiver still gets each problem" "problem.opened shop" "$(<pager.got)"

echo "== the operator removes the old data"
eventually failover ask snapshot ls -q
expect_code 0 ask snapshot rm "$(ask snapshot ls -q | grep failover)"
eventually '^\[ok\] incident resolved' headings
expect "messages" 4 "$(wc -l <team.chat)"
