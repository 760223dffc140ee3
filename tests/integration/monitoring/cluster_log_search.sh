#!/bin/bash
# `logs --grep` and `--all-apps` on two nodes, who may see what, and each reason for which lines can be missing.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
export ORLOP_CONFIG_DIR=$test_dir/config
cluster_new 2 1
cd "$test_dir" || exit 1
ask() { on 1 orlop "$@"; }
lines() { ask logs --no-log-prefix "$@" 2>/dev/null | paste -sd ,; }
shows() { [ "$(lines "${@:2}")" = "$1" ]; }
notes() { { ask logs "$@" >/dev/null; } 2>&1; }
noted() { notes "${@:2}" | grep -q "$1"; }
apps_seen() { "$@" --all-apps --grep boom --no-log-prefix 2>/dev/null | cut -d ' ' -f 2 | sort | xargs; }

cat >compose.yaml <<'YAML'
name: shop
x-box: &box {image: busybox, network_mode: none, stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}}
services:
  web:
    <<: *box
    command: [sh, -c, "seq 50000; echo boom shop$V; seq 3; echo Error; exec sleep inf"]
    x-orlop: {prefer: [node.hostname == m2]}
YAML
cat >other.yaml <<'YAML'
x-box: &box {image: busybox, network_mode: none, stop_signal: SIGKILL, deploy: {placement: {constraints: [node.hostname == m1]}}}
services:
  web: {<<: *box, command: [sh, -c, "echo boom $V; exec sleep inf"]}
YAML
cat >gaps.yaml <<'YAML'
name: gaps
x-box: &box {image: busybox, network_mode: none, deploy: {placement: {constraints: [node.hostname == m1]}}}
services:
  silent: {<<: *box, command: [echo, unheard], logging: {driver: none}}
  loud: {<<: *box, command: [seq, "500000"], logging: {options: {max-size: 1m, max-file: "2"}}}
  report: {<<: *box, command: [echo, ran], x-orlop: {schedule: "@yearly", keep: 1}}
YAML
expect_code 0 ask image import "$images/busybox.tar" busybox
export V=1
expect_code 0 ask up
wait_until 60 shows Error --grep Error || fail "no match: $(notes --grep Error)"

echo "== options"
expect_empty "case" ask logs --no-log-prefix --grep eRROR
expect "-i" Error "$(lines --grep eRROR -i)"
expect_empty "a fixed string" ask logs --no-log-prefix --grep 'b.om'
expect "-C" "49999,50000,boom shop1,1,2" "$(lines --grep boom -C 2)"
expect "-A overrides -C" "50000,boom shop1" "$(lines --grep boom -C 1 -A 0)"
expect "gaps" "shop-web-1  | 4999,shop-web-1  - 5000,--,shop-web-1  | 14999" "$(ask logs --grep 4999 -A 1 | head -n 4 | paste -sd ,)"
expect "JSON" '["5000",true,null],["14999",null,true]' \
    "$(ask logs --grep 4999 -A 1 --format json | jq -c '[.text, .context, .after_gap]' | sed -n 2,3p | paste -sd ,)"
expect "like grep" "$(ask logs --no-log-prefix | grep -F -B 3 -A 1 77 | paste -sd ,)" "$(lines --grep 77 -B 3 -A 1)"
expect "--tail" "boom shop1/" "$(lines --grep boom --tail 5)/$(lines --grep boom --tail 4)"
expect_empty "--since" ask logs --no-log-prefix --grep boom --since 2100-01-01
expect_empty "--until" ask logs --no-log-prefix --grep boom --until 2001-01-01
expect_empty "nothing is missing" notes --grep boom
expect_code 2 ask logs --grep ""
expect_code 2 ask logs --grep $'a\nb'
expect_code 2 ask logs --grep "$(printf %0257d 0)"
expect_code 2 ask logs --grep a -C 101
expect_code 2 ask logs -i
expect_code 2 ask logs --all-apps web

echo "== following, replaced containers and other apps"
on 1 "$ORLOP_BUILD/cli/orlop" logs -f --all-apps --grep boom --no-log-prefix >followed 2>&1 &
follower=$!
wait_until 60 grep -q shop1 followed || fail "--follow: $(cat followed)"
expect_code 0 ask tenant create acme --isolation any
V=tenant expect_code 0 ask --tenant acme -p shop -f other.yaml up -d
wait_until 60 shows "boom tenant" --tenant acme --all-apps --grep boom || fail "the tenant's search"
V=blog expect_code 0 ask -p blog -f other.yaml up -d
V=2 expect_code 0 ask up
has_followed() { [ "$(sort followed | paste -sd ,)" = "boom blog,boom shop1,boom shop2" ]; }
wait_until 60 has_followed || fail "--follow: $(cat followed)"
expect "one app" "boom shop1,boom shop2" "$(lines --grep boom)"
expect "all apps" "blog shop1 shop2" "$(apps_seen ask logs)"
expect "a tenant's apps" tenant "$(apps_seen ask --tenant acme logs)"
expect_code 0 orlop context create ci --host "$(address 1)" --token "$(ask token create --app blog --user ci 2>/dev/null)"
orlop context use default >/dev/null 2>&1
expect "a deploy token" blog "$(apps_seen orlop --context ci logs)"

echo "== missing lines"
gaps=(-f gaps.yaml)
expect_code 0 ask "${gaps[@]}" up -d
expect_match "no driver" "service silent of app gaps has no logs: its logging driver is .none" "$(notes -p gaps silent)"
wait_until 60 noted "deleted by rotation" -p gaps loud || fail "rotation is not reported"
wait_until 60 shows 500000 -p gaps --grep 500000 || fail "the last line of a rotated log"
expect_match "rotation in a search" "deleted by rotation" "$(notes -p gaps --grep x)"
expect_empty "a complete tail" notes -p gaps --tail 5 loud
has_run() { ask -p gaps job history report | grep -q "run-$1 .*completed"; }
run_job() {
    expect_code 0 ask -p gaps job run report
    wait_until 60 has_run "$1" || fail "run $1"
}
run_job 1
expect_empty "all runs" notes -p gaps --since 12h report
run_job 2
wait_until 60 noted "some runs of job report of app gaps from before .* were deleted" -p gaps --since 12h || fail "deleted runs are not reported"
expect_empty "a later period" notes -p gaps --since 2100-01-01 report

echo "== a node is drained, goes down, and is removed"
expect_code 0 ask node drain m2
expect_match "drain" "logs of its former containers stay on m2" "$out"
machine_kill 2
wait_until 120 noted "node m2 is" --grep boom || fail "a node that is down: $(notes --grep boom)"
expect_code 0 ask node rm --force m2
expect_match "rm" "no longer shows the logs that were on m2" "$out"
expect_match "a removed node" "node m2 was removed with its logs" "$(notes --since 12h web)"
expect_empty "an app that never ran there" notes -p blog --since 12h
expect_empty "a later period" notes --since 2100-01-01
kill "$follower"
machine_kill 1
machine_boot 1
wait_until 120 noted "node m2 was removed" --all-apps --grep boom || fail "the removal was forgotten"
