#!/bin/bash
# A canary whose duration has passed is promoted only after 20 requests, or by hand.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/routes.sh
. "$test_root/tests/lib/routes.sh"
node_start >/dev/null
import busybox
expect_code 0 orlop route set --node "$(orlop node ls -q)"

# release VERSION [CANARY-KEYS]: the page has the version.
release() {
    cat >compose.yaml <<YAML
services:
  web:
    image: busybox
    command: [sh, -c, "echo $1 >/index.html; exec httpd -f -h /"]
    stop_signal: SIGKILL
    deploy: {update_config: {monitor: 1ms}}
    x-orlop:
      drain: 0s
      route: http://$COMPOSE_PROJECT_NAME.test
      canary: {share: 50%, duration: 1s, ${2-}}
YAML
}
get() { curl -s -m 10 -H "Host: $COMPOSE_PROJECT_NAME.test" "http://127.0.0.1/${1-}"; }
serving_revision() { orlop app history --format json | jq '.[] | select(.serving) | .revision'; }
first_release() {
    export COMPOSE_PROJECT_NAME=$1
    release one
    expect_code 0 orlop up
    eventually '^one$' get
}
waiting="waiting for 20 requests, or for .orlop canary promote."
await_end_of_stage() { eventually "^$COMPOSE_PROJECT_NAME .*$waiting" orlop canary ls; }
is_promoted() {
    expect_code 0 orlop up
    expect "the serving revision" "$1" "$(serving_revision)"
    expect "the responses" "$2" "$(get '?[1-10]' | sort -u)"
}

case_requests_end_the_wait() {
    first_release requests
    release two
    expect_output 6 "$waiting" orlop up
    expect_output 0 "web: the canary is $waiting" orlop why web
    expect "the serving revision" 1 "$(serving_revision)"

    eventually '^two$' get
    canary_requests() { orlop canary ls --format json | jq '.[0].counts.new_requests'; }
    eventually '^1$' canary_requests
    await_end_of_stage

    request_and_list_events() { get '?[1-10]' && orlop events --since 1h --until 0s; }
    eventually "promoted: the canary returned 5xx for 0 of ([2-9][0-9]|[0-9]{3,}) " request_and_list_events
    is_promoted 2 two
}

case_promote_ends_the_wait_of_the_named_revision() {
    first_release manual
    for version in two three; do
        release $version
        expect_code 0 orlop up -d
        await_end_of_stage
    done
    for verb in promote abort; do expect_output 1 "it is at revision 3 now" orlop canary $verb --revision 2; done
    await_end_of_stage
    expect "the serving revision" 1 "$(serving_revision)"

    expect_output 0 "revision 3 is promoted" orlop canary promote --revision 3
    is_promoted 3 three
}

case_no_minimum() {
    first_release optional
    release two "min_requests: 0"
    is_promoted 2 two
}

run_cases "$@"
