#!/bin/bash
# A source's state and the commit statuses that it reports: to a real Gitea, and to a mock of GitHub and GitLab.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
# shellcheck source=tests/lib/registry.sh
. "$test_root/tests/lib/registry.sh"
mock=
test_cleanup() {
    gitea_stop
    registry_stop_all
    [ -z "$mock" ] || { kill "$mock" && wait "$mock"; } 2>/dev/null
}
registry_start registry 5000
registry_put registry 5000 "oci-archive:$images/busybox.tar" busybox:1
gitea_start 127.0.0.1
"$test_root/tests/integration/git/status_api.py" 8443 "$test_dir" &
mock=$!
ORLOP_TEST_PAUSE_MS=1 node_start >/dev/null

# compose VERSION [KEYS]: web is healthy while /ready exists
compose() {
    cat >compose.yaml <<YAML
x-web: &web
  image: "localhost:5000/busybox:1"
  command: [sh, -c, "[ $1 = slow ] || touch /ready; exec sleep 1d"]
  stop_signal: SIGKILL
  healthcheck: {test: [CMD, test, -e, /ready], interval: 200ms, retries: 1, start_period: 1h, start_interval: 200ms}
  deploy: {update_config: {monitor: 1ms}}
services:
  web: {<<: *web, environment: {VERSION: "$1"}, ${2-}}
YAML
}
add() { orlop source add "$1" "$url" --token "$test_dir/token" --every 1h "${@:2}"; }
field() { orlop source ls --format json 2>/dev/null | jq -r --arg app "$1" ".[] | select(.app == \$app) | $2"; }
state() { field "$1" '.state + " " + .detail'; }
start() { repository "$1" && compose 1 && push first && expect_code 0 add "$@" && expect_code 0 orlop source sync --wait "$1"; }
finish() { expect_code 0 orlop source rm "$1" && expect_code 0 orlop -p "$1" down -v; }
# in_version APP VERSION COMMAND...: runs it in the container of that version
in_version() {
    local id
    for id in $(orlop -p "$1" ps -q); do
        orlop exec "$id" sh -c "[ \"\$VERSION\" = $2 ] && ${*:3}" && return
    done
    return 1
}
gitea_status() { gitea_api GET "repos/team/$1/commits/$2/status" | jq -r '.statuses[]? | .context + " " + .status'; }

case_current_means_accepted_and_serving() {
    start shop --status gitea --status-token "$test_dir/token"
    expect_match "the result of --wait" "commit ${commit:0:7} serves" "$out"
    eventually '^current $' state shop
    eventually '^orlop/shop success$' gitea_status shop "$commit"

    compose slow && push "does not become healthy by itself"
    expect_code 0 orlop source sync shop
    expect_match "during the rollout" '^rolling-out ' "$(state shop)"
    expect_code 6 orlop source sync --wait --wait-timeout 1s shop
    eventually '^orlop/shop pending$' gitea_status shop "$commit"
    wait_until 60 in_version shop slow touch /ready || fail "no new container"
    expect_output 0 "commit ${commit:0:7} serves" orlop source sync --wait shop
    eventually '^current $' state shop
    eventually '^orlop/shop success$' gitea_status shop "$commit"

    in_version shop slow rm /ready || fail "rm"
    eventually '^degraded service web' state shop
    expect "the status after a later outage" "orlop/shop success" "$(gitea_status shop "$commit")"
    expect_empty "the token" grep -rlF -f "$test_dir/token" "$ORLOP_RUN_DIR/logs" <(orlop source ls --format json; orlop source logs shop; orlop audit)
    finish shop
}

case_failed_commits() {
    start broken --status gitea --status-token "$test_dir/token"
    echo 'services: [' >compose.yaml && push invalid
    expect_code 3 orlop source sync --wait broken
    eventually '^orlop/broken failure$' gitea_status broken "$commit"

    compose slow && push "never healthy"
    local replaced=$commit
    expect_code 0 orlop source sync broken
    eventually '^orlop/broken pending$' gitea_status broken "$replaced"

    compose 2 'entrypoint: ["false"]' && push "exits at once"
    expect_code 6 orlop source sync --wait broken
    eventually '^rollout-failed ' state broken
    expect_code 6 orlop source sync --wait broken
    eventually '^orlop/broken failure$' gitea_status broken "$commit"
    eventually '^orlop/broken error$' gitea_status broken "$replaced"
    finish broken
}

case_manual_changes() {
    start hands
    compose 2 && push second && expect_code 0 orlop source sync --wait hands
    expect_code 0 orlop -p hands scale web=2
    expect "after scale" "changed service web was scaled by hand" "$(state hands)"
    expect_code 0 orlop -p hands scale web=1
    eventually '^current $' state hands
    expect_code 0 orlop -p hands stop web
    expect "after stop" "changed service web was stopped by hand" "$(state hands)"
    expect_code 0 orlop -p hands start web
    eventually '^current $' state hands

    compose 3
    expect_code 0 orlop -p hands up --wait
    expect_match "after up" '^changed the app was changed' "$(state hands)"
    expect_output 6 "not as commit ${commit:0:7} defines it" orlop source sync --wait hands
    expect_code 0 orlop source sync --wait --redeploy hands
    expect_code 0 orlop app rollback hands
    expect_match "after a rollback" '^changed the app was rolled back' "$(state hands)"
    finish hands
}

# The source polls once an hour, so only the retry can deploy the commit.
case_registry_outage_is_retried() {
    start outage
    registry_put registry 5000 "oci-archive:$images/busybox.tar" busybox:2
    registry_stop registry
    compose 2 'image: "localhost:5000/busybox:2"' && push second
    out=$(orlop source sync outage 2>&1)
    local code=$?
    : >"$test_dir/registry/log" && registry_start registry 5000
    expect_match "sync during the outage" "^1 .*does not respond.*tries again at" "$code ${out//$'\n'/ }"
    eventually "^current $commit" field outage '.state + " " + .deployed.id'
    finish outage
}

# ci_push TAG COMMIT: pushes an image as CI would
ci_push() {
    mkdir -p "$test_dir/ci" && printf 'FROM localhost:5000/busybox:1\nLABEL org.opencontainers.image.revision=%s\n' "$2" >"$test_dir/ci/Dockerfile"
    expect_code 0 orlop build -t "localhost:5000/ci-staging:$2" "$test_dir/ci"
    expect_code 0 orlop push "localhost:5000/ci-staging:$2"
    expect_code 0 orlop image rm "localhost:5000/ci-staging:$2"
    skopeo copy -q --insecure-policy --src-tls-verify=false --dest-tls-verify=false \
        "docker://127.0.0.1:5000/ci-staging:$2" "docker://127.0.0.1:5000/$1" || fail "skopeo"
}

case_waits_for_the_image_from_ci() {
    repository late && echo 'FROM scratch' >Dockerfile && compose 1 'image: "localhost:5000/late:main", build: .' && push first
    expect_output 2 "either builds" add late --wait-for-images 1h --allow-build
    expect_code 0 add late -d --wait-for-images 1h --every 1s --status gitea --status-token "$test_dir/token"
    eventually '^waiting .*late:main' state late
    ci_push late:main "$commit"
    eventually "^current $commit" field late '.state + " " + .deployed.id'

    local first=$commit client
    push "new code behind the same tag"
    orlop source sync --wait late >"$test_dir/sync" 2>&1 &
    client=$!
    eventually "^waiting .*image of commit ${first:0:7}, not of ${commit:0:7}" state late
    eventually '^orlop/late pending$' gitea_status late "$commit"
    expect_absent "problems" '"source\.' orlop status --format json
    ci_push late:main "$commit"
    wait "$client" || fail "sync --wait: $(<"$test_dir/sync")"
    expect_match "sync --wait" "commit ${commit:0:7} serves" "$(<"$test_dir/sync")"
    expect "the revision" 2 "$(field late .last.revision)"

    expect_code 0 add late --replace --wait-for-images 1s --every 1s
    push "CI never builds it"
    expect_output 3 "rejected: .*not of ${commit:0:7}" orlop source sync late

    echo "-- a source that does not wait says what it runs, and pulls again"
    expect_code 0 add late --replace --wait-for-images 0 --every 1s --status gitea --status-token "$test_dir/token"
    push "CI skips this one"
    local skipped=$commit
    eventually "^old-image $commit" field late '.state + " " + .deployed.id'
    push "CI is late again"
    eventually "^old-image $commit" field late '.state + " " + .deployed.id'
    expect_output 6 "runs an image of another commit" orlop source sync --wait late
    expect_output 0 "warning: .*late:main is the image of commit" orlop source logs late
    eventually '^orlop/late error$' gitea_status late "$skipped"
    eventually '^orlop/late pending$' gitea_status late "$commit"
    expect_code 0 add late-copy --promote-only
    expect_output 1 "not of its commit ${commit:0:7}" orlop promote late late-copy
    expect_code 0 orlop source rm late-copy
    ci_push late:main "$commit"
    eventually "^current $commit 3" field late '"\(.state) \(.deployed.id) \(.last.revision)"'
    eventually '^orlop/late success$' gitea_status late "$commit"
    finish late
}

case_old_image_waits_by_default() {
    local image='image: "localhost:5000/plain:main", build: web' labelled
    registry_put registry 5000 "oci-archive:$images/busybox.tar" plain:main
    repository plain && mkdir web && echo 'FROM scratch' >web/Dockerfile && compose 1 "$image" && push first
    expect_code 0 add plain --every 1s
    compose 2 "$image" && push "the same build context"
    expect_output 0 "commit ${commit:0:7} serves" orlop source sync --wait plain

    echo "-- new code, and the same image without a label"
    echo 3 >web/code && compose 3 "$image" && push "new code"
    eventually '^waiting .*plain:main is still the image of an earlier commit' state plain
    expect_code 0 in_version plain 2 true
    ci_push plain:main "$commit"
    expect_output 0 "commit ${commit:0:7} serves" orlop source sync --wait plain

    echo "-- new code, and the label of the previous commit"
    labelled=$commit
    echo 4 >web/code && compose 4 "$image" && push "newer code"
    eventually "^waiting .*image of commit ${labelled:0:7}, not of ${commit:0:7}" state plain
    expect "the serving commit" "$labelled" "$(field plain .deployed.id)"
    expect_code 0 in_version plain 3 true
    ci_push plain:main "$commit"
    expect_output 0 "commit ${commit:0:7} serves" orlop source sync --wait plain
    finish plain
}

case_github_and_gitlab_mocks() {
    local api=https://localhost:8443 trust=(--ca "$test_dir/certs/ca.crt" --status-token "$test_dir/status_token")
    requests() { cat "$test_dir/statuses"; }
    echo mock-token >"$test_dir/status_token"
    start mocked --status github --status-api $api/api/v3 "${trust[@]}"
    eventually "^201 /api/v3/repos/team/mocked/statuses/$commit context=orlop/mocked state=success" requests

    echo 503 >"$test_dir/status_code"
    expect_code 0 add mocked --replace --status gitlab --status-api $api/api/v4 "${trust[@]}"
    compose 2 && push second
    expect_code 0 orlop source sync --wait mocked
    eventually "commit status was not reported: .*HTTP 503" orlop source ls
    expect "the state" current "$(field mocked .state)"
    rm "$test_dir/status_code"
    eventually "^201 /api/v4/projects/team%2Fmocked/statuses/$commit name=orlop/mocked state=success" requests
    eventually '^none$' field mocked '"none" + .status_error'

    expect_code 0 add mocked --replace --status github --status-api $api --status-token "$test_dir/status_token"
    push third && expect_code 0 orlop source sync mocked
    eventually "certificate of localhost.* is not trusted" field mocked .status_error
    echo wrong >"$test_dir/status_token"
    expect_code 0 add mocked --replace --status github --status-api $api "${trust[@]}"
    eventually "refused the token" field mocked .status_error
    echo mock-token >"$test_dir/status_token"
    expect_code 0 add mocked --replace --status github --status-api $api "${trust[@]}"
    eventually "^201 /repos/team/mocked/statuses/$commit context=orlop/mocked state=success" requests
    finish mocked
}

case_bad_status_settings() {
    url=$gitea_url/team/none.git
    expect_output 2 "need both" add bad --status gitea
    expect_output 2 "need both" add bad --status-token "$test_dir/token"
    expect_output 2 "github, gitlab or gitea" add bad --status bitbucket --status-token "$test_dir/token"
}

run_cases "$@"
