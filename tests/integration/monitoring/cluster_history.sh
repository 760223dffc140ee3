#!/bin/bash
# Logs of replaced containers on a worker node, and `app history` and `app diff`. The logs survive deployments, a power
# cut and rescheduling; gaps are reported; a removed app's logs are deleted, and never shown to its successor or a tenant.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
export ORLOP_CONFIG_DIR=$test_dir/config
cluster_new 2 1
cd "$test_dir" || exit 1
ask() { on 1 orlop "$@"; }
cat >compose.yaml <<'EOF'
name: shop
services:
  web: &web
    image: busybox
    command: [sh, -c, "echo release $$V; exec sleep inf"]
    environment: {V: $V, PASSWORD: hunter$V}
    labels: {version: v$V, proxy.basicAuth.users: hunter$V}
    stop_signal: SIGKILL
    restart: always
    network_mode: none
    deploy: {update_config: {monitor: 1ms}}
    x-orlop: {prefer: [node.hostname == m2]}
  brief:
    <<: *web
    container_name: brief-one
    secrets: [key]
    x-orlop: {log_retention: "${KEEP-1s}"}
secrets: {key: {environment: KEY}}
EOF
releases() { ask logs --no-log-prefix "$@" 2>/dev/null | cut -d ' ' -f 2 | uniq | xargs; }
has_logged() { [[ " $(releases "$1") " == *" $2 "* ]]; }
deploy() {
    export V=$1 KEY=swordfish$1
    expect_code 0 ask up
    for service in web brief; do wait_until 60 has_logged $service "$1" || fail "$service did not log release $1"; done
}
notes() { { ask logs "$@" >/dev/null; } 2>&1; }
noted() { notes "${@:2}" | grep -q "$1"; }
is_retained() { grep -rqx "release $1" "$test_dir/2/state/logs"; }

expect_code 0 ask image import "$images/busybox.tar" busybox
for v in 1 2 3 4 5 6; do deploy $v; done
for bad in soon -1h 99999d 7; do
    out=$(KEEP=$bad ask up 2>&1) && fail "log_retention: $bad"
    expect_match "log_retention: $bad" "log_retention must be a duration" "$out"
done

echo "== revisions"
expect_match "history" "^6 +[-0-9]+T[:0-9]+Z +local [^ ]+@m1 +2 +- +.*web changed.*secret key changed" "$(ask app history)"
expect_match "images" "busybox sha256:" "$(ask app history --format json | jq -r '.[0].images[0] | .image + " " + .digest')"
expect_code 0 ask app diff --from 2
expect_match "a label" "^- services.web.labels.version: v2$" "$out"
expect_match "a variable" "^\+ services.web.environment.PASSWORD: \(redacted\)$" "$out"
expect_code 0 ask app diff --to 3 --show-values
expect_match "--show-values" "^- services.web.environment.PASSWORD: hunter2$" "$out"
expect_match "a secret" "^\+ secrets.key: \(redacted\)$" "$out"
expect_code 0 orlop context create viewer --host "$(address 1)" --token "$(ask token create --role viewer 2>/dev/null)"
expect_code 0 orlop --context viewer app diff --show-values --format json
expect_empty "values for a viewer" grep -E 'hunter|swordfish' <<<"$out"
orlop context use default >/dev/null 2>&1
for args in "--to 1" "--from 99" nosuch; do
    # shellcheck disable=SC2086
    expect_code 5 ask app diff $args
done

echo "== retained logs"
wait_until 60 is_retained 1 || fail "the first release's log is not retained on m2"
expect "all" "1 2 3 4 5 6" "$(releases --since 1d web)"
expect_empty "without a time or revision" eval 'ask logs web 2>&1 | grep -v "^shop-web-1  | release [3-6]$"'
expect "by container" "1 2 3 4 5 6" "$(cd / && releases --since 1d shop-web-1)"
expect "by revision" "shop-web-1 (rev 1)  | release 1" "$(ask logs --revision 1 web)"
second=$(ask logs --since 1d --format json web | jq -r 'select(.revision == 2).time')
expect "--since" "2 3 4 5 6" "$(releases --since "$second" web)"
expect "--until" "1" "$(releases --until "$second" web)"
expect "--tail" 5 "$(ask logs --since 1d --tail 5 web | wc -l)"
expect_empty "no gaps" notes --since 1d web
wait_until 60 noted "logs from before .* have expired" --revision 1 brief-one || fail "expiry is not reported"
expect_empty "expired" releases --revision 1 brief
expect_empty "a later period" notes --since 2100-01-01 brief

echo "== failed revisions"
cat >flaky.template <<'EOF'
x-box: &box {image: busybox, network_mode: none, stop_signal: SIGKILL}
services:
  migrate: {<<: *box, command: [test, "RELEASE", -ne, "3"]}
  web:
    <<: *box
    command: [sh, -c, "echo release RELEASE; test RELEASE -ne 2 && touch /ok && exec sleep inf"]
    healthcheck: {test: [CMD, test, -e, /ok], interval: 1h, start_period: 1h, start_interval: 100ms}
    deploy: {update_config: {monitor: 1ms, failure_action: rollback}}
    depends_on: {migrate: {condition: service_completed_successfully}}
EOF
flaky() { sed "s/RELEASE/$2/g" flaky.template >flaky.yaml && expect_code "$1" ask -p flaky -f flaky.yaml up; }
flaky 0 1
flaky 6 2
has_prefixes() { [ "$(ask -p flaky logs --since 1d web | tr -s ' ' | LC_ALL=C sort -u | paste -sd ,)" = "flaky-web-1 (rev 2) | release 2,flaky-web-1 | release 1" ]; }
wait_until 60 has_prefixes || fail "prefixes: $(ask -p flaky logs web)"
expect_code 5 ask -p flaky logs --revision 99
flaky 6 3
flaky 0 4
expect "results" "-,migrate failed,web failed,-" "$(ask app history flaky --format '{{.Result}}' | paste -sd ,)"
expect_code 0 ask app rollback flaky
expect_match "the default target" "revision 5 restores revision 1" "$out"
expect_code 0 ask app rollback -d --to 2 flaky
expect_match "a failed target" "warning: service web failed in revision 2" "$out"
expect_code 0 ask -p flaky down

echo "== rotation, and a tenant's app of the same name"
cat >loud.yaml <<'EOF'
services:
  web: {image: busybox, command: [seq, "500000"], logging: {options: {max-size: 1m, max-file: "2"}}}
EOF
expect_code 0 ask tenant create acme --isolation any
expect_code 0 ask --tenant acme -p shop -f loud.yaml up
wait_until 60 noted "deleted by rotation" --tenant acme --since 1d --tail 1 || fail "rotation is not reported"
expect_empty "a tenant" eval 'ask --tenant acme logs --since 1d 2>&1 | grep release'

orlop context create admin --host "$(address 1)" --token "$(ask token create --role admin 2>/dev/null)" >/dev/null 2>&1
orlop context use default >/dev/null 2>&1
"$ORLOP_BUILD/cli/orlop" --context admin --tenant acme -p shop -f loud.yaml up --follow >/dev/null 2>hint &
wait_until 60 grep -q "'orlop --context admin --tenant acme -p shop down'" hint || fail "the hint: $(cat hint)"
expect_code 0 ask --tenant acme -p shop -f loud.yaml down
wait $!

echo "== a container is replaced while its node is off"
lost=$(ask logs --since 1d --format json web | tail -n 1)
machine_kill 2
is_rescheduled() { has_logged web 6; }
wait_until 120 is_rescheduled || fail "web was not rescheduled: $(ask logs web 2>&1)"
expect_match "a node that is down" "may be missing: node m2 is disconnected" "$(notes --since 1d web)"
mkdir "$test_dir/2/state/logs/9.9.9" && touch "$test_dir/2/state/logs/9.9.9/"{info,1.log} # as a power cut can leave it
first=$(dirname "$(grep -rlx "release 1" "$test_dir/2/state/logs" | head -n 1)")
for i in {1..150}; do cp -r "$first" "$test_dir/2/state/logs/0.$i.1"; done # more than one sweep deletes
machine_boot 2
is_complete() { [ "$(releases --since 1d web)" = "1 2 3 4 5 6" ] && is_retained 6 && [[ $(ask logs --since 1d --format json web) == *"$lost"* ]]; }
wait_until 120 is_complete || fail "after the power cut: $(ask logs web 2>&1)"
ask logs -f --since 1d web >followed 2>&1 &
follower=$!
wait_until 60 grep -q "(rev 1) .*release 1" followed || fail "--follow: $(cat followed)"

echo "== removal"
expect_code 0 ask down
wait_until 60 test ! -e "/proc/$follower" || fail "logs --follow does not end with its app"
deploy 7
expect "a new app of the same name" 7 "$(releases --since 1d web)"
is_empty() { [ -z "$(find "$test_dir"/[12]/state/logs -mindepth 1 2>/dev/null)" ]; }
wait_until 120 is_empty || fail "logs remain: $(find "$test_dir"/[12]/state/logs)"
