#!/bin/bash
# An administrator pastes each command of each kind's remedy, for an app of the cluster and for a tenant's. Administrators also see
# the tenants' problems and containers, and lists say what they omit.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
unset HTTP_PROXY HTTPS_PROXY ALL_PROXY http_proxy https_proxy all_proxy
ask() { on 1 orlop "$@"; }
cluster_new 2 1
expect_code 0 ask image import "$images/busybox.tar" busybox
expect_code 0 ask tenant create acme --isolation any
expect_code 0 ask --tenant acme image import "$images/busybox.tar" busybox
mkdir "$test_dir"/{project,elsewhere}
# deploy APP [OPTION...]: two revisions, so that there is one to roll back to
deploy() {
    local version
    cd "$test_dir/project" || exit 1
    for version in 1 2; do
        cat >compose.yaml <<YAML
name: $1
services:
  web:
    image: busybox
    command: [sleep, ${version}d]
    stop_signal: SIGKILL
    volumes: ["data:/data"]
    deploy: {update_config: {monitor: 1ms}, placement: {constraints: [node.hostname == m1]}}
volumes: {data: {}}
YAML
        expect_code 0 ask "${@:2}" up
    done
}

# The state in which these would succeed is that of their own tests. Here they must find their subject, and name what it lacks.
declare -A lacks=([recover]='nothing to recover' [failover]=standby ['source sync']='git: ' ['source logs']='no log yet'
    ['node demote']='not a scheduler' ['node rm']='is up|drain')

# paste APP TENANT CODE-PATTERN
paste() {
    local command words key code
    "$ORLOP_BUILD/tests/integration/remedies" "$2" | grep -E "^($3)" | grep -oE '`orlop [^`]*`' | tr -d '`' |
        sed "s/APP/$1/; s/SERVICE/web/; s/NODE\|NAME/m2/" | awk '!seen[$0]++' >"$test_dir/commands"
    [ "$(wc -l <"$test_dir/commands")" -gt 10 ] || fail "too few commands: $(<"$test_dir/commands")"
    while read -r command; do
        read -ra words <<<"$command"
        if [[ $command == *" up" ]]; then cd "$test_dir/project"; else cd "$test_dir/elsewhere"; fi || exit 1
        out=$(on 1 "${words[@]}" 2>&1 </dev/null)
        code=$?
        echo "$command: $code"
        [ $code != 0 ] || continue
        for key in "${!lacks[@]}"; do
            [[ $command != *" $key"* ]] || { expect_match "$command" "${lacks[$key]}" "$out" && continue 2; }
        done
        fail "$command: exit code $code: $out"
    done <"$test_dir/commands"
}

backup_local "$test_dir/repository"
expect_code 0 ask backup setup "${repository[@]}" --schedule "$never"

case_for_an_app() {
    deploy shop
    expect_code 0 ask source add shop http://127.0.0.1:1/shop.git --detach
    expect_code 0 ask backup run
    paste shop '' .
}

case_for_a_tenant() {
    deploy store --tenant acme
    expect_code 0 ask backup run
    paste store acme 'service|job|rollout|route|snapshot|standby|failover|data'
}

case_administrators_see_tenants() {
    local token
    cd "$test_dir/elsewhere" || exit 1
    echo 'services: {crash: {image: busybox, command: ["false"], restart: always}}' >"$test_dir/crash.yaml"
    expect_code 0 ask --tenant acme -p broken -f "$test_dir/crash.yaml" up -d
    eventually "orlop --tenant acme -p broken logs crash" ask status
    token=$(ask token create --api 2>/dev/null)
    overview() { on 1 curl -sS -H "Authorization: Bearer $token" http://127.0.0.1:738/api/v1/overview | sed -n 's/^data: //p' | jq -r "$1"; }
    eventually '^acme broken$' overview '.problems[] | .tenant + " " + .app'
    eventually '^acme broken$' overview '.tenant_containers[] | .tenant + " " + .app'
    expect_absent "the list for scripts" 'broken|Not shown' eval 'ask app ls 2>&1'
    for list in "app ls" "volume ls" ls ps; do
        expect_output 0 "Not shown: 1 tenant" on 1 script -qec "orlop $list" /dev/null </dev/null
    done
    expect "--all-tenants" acme "$(ask app ls --all-tenants --format json | jq -r '.[] | select(.name == "broken") | .tenant')"
}

run_cases "$@"
