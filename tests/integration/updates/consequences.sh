#!/bin/bash
# Each harmful kind is refused with the same consequences through the CLI, the HTTP API and a source, in a dry run and in the write.
# A consent accepts only what it names, and only for the state that its plan saw.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
test_cleanup() { gitea_stop; }
export ORLOP_CONFIG_DIR=$test_dir/config ORLOP_HTTP=7380
gitea_start 127.0.0.1
node_start >/dev/null
expect_code 0 orlop init --address 127.0.0.1
import busybox
admin=$(orlop token create --api --role admin 2>/dev/null) || fail "token create"
idle='command: [sleep, 1d], stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}'

# post METHOD JSON [TOKEN]: prints the response, with its `status`
post() {
    curl -s -w '{"status": %{http_code}}' -H "Authorization: Bearer ${3:-$admin}" -H 'Content-Type: application/json' -d "$2" \
        "http://127.0.0.1:$ORLOP_HTTP/api/v1/$1" | jq -s add
}
# deploy APP JSON [TOKEN]: uploads the current directory
deploy() {
    touch password
    post deploy "$(jq -n --arg name "$1" --rawfile compose compose.yaml --rawfile password password \
        "{name: \$name, files: {\"compose.yaml\": \$compose, password: \$password}} + $2")" "${3-}"
}
listed() { jq -r --arg kind "$1" '.consequences[] | select(.kind == $kind) | "\(.kind):\(.object) \(.text)"'; }
revision() { orlop app history "$1" -q | head -1; }

# Each of these deploys an app, and leaves the files for a change that has its kind of harm.
prepare_data-loss() {
    echo "{services: {db: {image: busybox, $idle, volumes: ['old:/data']}}, volumes: {old: }}" >compose.yaml
    expect_code 0 orlop up
    sed -i s/old/new/g compose.yaml
}
prepare_second-writer() {
    echo "{services: {db: {image: busybox, $idle, volumes: ['data:/data']}}, volumes: {data: {name: orders}}}" >compose.yaml
    expect_code 0 orlop -p production up
}
prepare_old-credential() {
    echo "{services: {web: {image: busybox, $idle, secrets: [password]}}, secrets: {password: {file: password}}}" >compose.yaml
    for value in leaked rotated; do echo $value >password && expect_code 0 orlop up; done
    echo leaked >password
}
prepare_wider-access() {
    echo "services: {web: {image: busybox, $idle}}" >compose.yaml
    expect_code 0 orlop up
    echo "services: {web: {image: busybox, $idle, privileged: true}}" >compose.yaml
    token=$(orlop token create --api --role deployer --app wider-access 2>/dev/null) || fail "token create"
    expect_code 0 orlop context create ci --host 127.0.0.1 --token "$(orlop token create --role deployer --app wider-access 2>/dev/null)"
    expect_code 0 orlop context use default
    cli=(--context ci) refusal=7 status=403
}
prepare_old-software() {
    echo "{services: {db: {image: busybox, $idle, volumes: ['data:/data']}}, volumes: {data: }}" >compose.yaml
    expect_code 0 orlop up
    expect_code 0 orlop exec db touch /version-2
    expect_code 0 orlop commit db newer
    expect_code 0 orlop -f - up < <(sed s/busybox/newer/ compose.yaml)
}
prepare_other-project() {
    mkdir -p "$test_dir/elsewhere"
    echo "services: {web: {image: busybox, $idle}, db: {image: busybox, $idle}}" >"$test_dir/elsewhere/compose.yaml"
    expect_code 0 orlop -p other-project -f "$test_dir/elsewhere/compose.yaml" up
    echo "services: {web: {image: busybox, $idle}}" >compose.yaml
    options='{remove_orphans: true}' # which accepts it, as in the CLI
}

compare_interfaces() {
    local kind=$1 token='' cli=() refusal=1 status=409 options='{}' expected before
    repository "$kind"
    "prepare_$kind"
    before=$(orlop app ls --format '{{.Name}} {{.Revision}}')

    expected=$(deploy "$kind" "$options + {dry_run: true}" "$token" | listed "$kind")
    expect_match "the dry run over HTTP" "^$kind:" "$expected"
    if [ "$options" = '{}' ]; then
        deploy "$kind" '{}' "$token" >response
        expect "the status of the write" $status "$(jq .status response)"
        expect "the write over HTTP" "$expected" "$(listed "$kind" <response)"
        rm response
    fi
    for dry_run in --dry-run --wait; do
        expect_code $refusal orlop "${cli[@]}" up $dry_run
        expect_match "up $dry_run" "^orlop: $kind: ${expected#* }" "$out"
        [ $refusal != 1 ] || expect_match "the option to add" "add --allow ${expected%% *}$" "$out"
    done

    push harm
    expect_output 3 "- $kind: ${expected#* }" orlop source add "$kind" "$url" --token "$test_dir/token" --every 1h
    expect "the source" "$expected" "$(post source-list "{\"app\": \"$kind\"}" | jq '.sources[0].last' | listed "$kind")"
    expect "the apps after all refusals" "$before" "$(orlop app ls --format '{{.Name}} {{.Revision}}')"

    [ $refusal != 1 ] || expect_code 1 orlop up --allow "$kind:another" --dry-run
    [ $refusal != 1 ] || expect_output 0 "warning: ${expected#* }" orlop up --allow "${expected%% *}" --dry-run
    expect_output 0 "written as revision" orlop source sync "$kind" --approve "$commit" --wait
}

case_each_kind_is_the_same_through_each_interface() {
    local kinds
    expect_output 2 "one of the kinds " orlop up --allow everything
    kinds=$(sed -n 's/.*one of the kinds //p' <<<"$out" | tr -d ,)
    expect "the number of kinds" 7 "$(wc -w <<<"$kinds")"
    # No deployment starts a stopped service by surprise. going_back.sh and cluster_move_aborted.sh have that kind.
    for kind in ${kinds/starts-stopped/}; do compare_interfaces "$kind"; done
}

case_scaling_a_database_needs_consent() {
    mkdir "$test_dir/scaled" && cd "$test_dir/scaled" || exit 1
    echo "{services: {db: {image: busybox, $idle, volumes: ['data:/data']}, web: {image: busybox, $idle}}, volumes: {data: }}" >compose.yaml
    expect_code 0 orlop up
    expect_output 1 "add --allow second-writer:db$" orlop scale web=2 db=2
    expect_output 1 "add --allow second-writer:db$" orlop up --scale db=2
    expect "the HTTP API" 409 "$(post app-scale '{"app": "scaled", "services": [{"service": "db", "replicas": 2}]}' | jq .status)"
    expect "the revision" 1 "$(revision scaled)"

    for answer in n:1 y:0; do
        expect_code "${answer#*:}" "$ORLOP_BUILD/tests/lib/ptyrun" 24 200 "$ORLOP_BUILD/cli/orlop" scale -d db=2 < <(
            printf 'expect all replicas of db write\nexpect Continue?\nsend %s\\n\neof\n' "${answer%:*}")
    done
    expect "the revision" 2 "$(revision scaled)"
    expect_code 0 orlop scale db=3 web=2
    expect_code 0 orlop scale db=1
    expect_code 0 orlop compose up -d --scale db=2
    expect_code 0 orlop down -v
}

case_data_in_containers_is_not_given_up_silently() {
    mkdir "$test_dir/anonymous" && cd "$test_dir/anonymous" || exit 1
    echo "services: {db: {image: busybox, $idle, volumes: [/data]}}" >compose.yaml
    expect_code 0 orlop up
    expect_code 0 orlop exec db sh -c 'echo row >/data/rows'
    eventually "data-loss: db has data in its containers" orlop scale db=0 --dry-run
    expect_output 1 "orlop stop" orlop scale db=0
    expect_output 0 row orlop exec db cat /data/rows

    expect_code 0 orlop run --name once db sh -c 'echo result >/data/file'
    eventually "data-loss: this deletes the anonymous volumes of once" orlop down --dry-run
    expect_output 1 "add --allow data-loss:once$" orlop down
    expect_code 0 orlop down -v
}

case_a_plan_is_for_one_state() {
    local plan
    mkdir "$test_dir/planned" && cd "$test_dir/planned" || exit 1
    echo "services: {web: {image: busybox, $idle}}" >compose.yaml
    plan=$(deploy planned '{dry_run: true}' | jq .plan)
    expect "the first deployment" 200 "$(deploy planned "{consent: {plan: $plan}}" | jq .status)"

    plan=$(deploy planned '{dry_run: true, remove_orphans: true}' | jq .plan)
    expect_code 0 orlop -p planned -f - up <<<"services: {web: {image: busybox, $idle}, added: {image: busybox, $idle}}"
    expect_match "a stale plan" "has changed since this plan" "$(deploy planned "{remove_orphans: true, consent: {plan: $plan}}" | jq .error)"
    expect_output 0 planned-added-1 orlop -p planned ps
    expect "a malformed consent" 400 "$(post app-remove '{"app": "planned", "consent": {"allow": ["all"]}}' | jq .status)"
    expect_code 0 orlop -p planned down
}

case_up_does_not_land_in_a_preview() {
    mkdir "$test_dir/app" "$test_dir/app-api" && cd "$test_dir/app" || exit 1
    echo "services: {web: {image: busybox, $idle}}" | tee compose.yaml >../app-api/compose.yaml
    expect_code 0 orlop up
    expect_code 0 orlop preview enable app --domain preview.test
    expect_code 0 orlop preview up api
    cd ../app-api || exit 1
    expect_output 1 "app-api is a preview of app app" orlop up
    expect_output 0 "preview app-api is deleted too" orlop -p app down -v
}

case_an_approval_shows_everything_and_stays_with_its_commit() {
    repository approved
    cat >compose.yaml <<YAML
services:
  a: {image: busybox, $idle, networks: [one, two], volumes: [$(printf "'$test_dir/a-long-name-for-a-directory-%s:/%s', " 1 1 2 2 3 3 4 4)'\${DATA}/b:/b']}
  b: {image: busybox, $idle, privileged: true}
networks: {one: {external: true}, two: {external: true}}
YAML
    push first
    expect_output 3 "DATA is not set" orlop source add approved "$url" --token "$test_dir/token" --every 1h
    expect_match "the approval, beside a missing variable" "--approve $commit" "$out"

    expect_code 0 orlop -p approved env set "DATA=$test_dir/stored-path"
    expect_code 3 orlop source sync approved --redeploy
    expect_match "the first item" "privileged" "$(grep -A1 'An approval accepts' <<<"$out")"
    for item in directory-1 directory-4 "$test_dir/stored-path/b" "no network one" "no network two"; do
        expect_match "the list" "^  - .*$item" "$out"
    done

    expect_output 3 "no network two" orlop source sync approved --approve "$commit"
    for network in one two; do expect_code 0 orlop network create $network; done
    expect_code 0 orlop -p approved env set "DATA=$test_dir/another-path"
    expect_output 3 "another-path/b" orlop source sync approved --redeploy

    expect_code 0 orlop network rm two
    expect_output 3 '"two" not found' orlop source sync approved --approve "$commit"
    expect_code 0 orlop network create two
    expect_output 0 "written as revision" orlop source sync approved --redeploy

    expect_output 1 "loses its access token" orlop source add approved "$url" --replace
}

case_down_leaves_another_project_of_the_same_name() {
    mkdir -p "$test_dir"/{first,second}/namesake && cd "$test_dir/first/namesake" || exit
    unset COMPOSE_PROJECT_NAME
    echo "{services: {db: {image: busybox, $idle, volumes: ['data:/data']}}, volumes: {data: }}" >compose.yaml
    expect_code 0 orlop up
    expect_output 0 "Volume namesake_data +Removed" orlop down -v --dry-run

    cd "$test_dir/second/namesake" || exit
    echo "services: {site: {image: busybox}}" >compose.yaml
    for options in -v "-v --dry-run" "-t 0"; do
        # shellcheck disable=SC2086 # several words
        expect_output 1 "add --allow other-project:namesake$" orlop down $options
    done
    expect_output 0 namesake-db-1 orlop -p namesake ps --status running
    expect_output 2 "separately" orlop down --allow other-project:namesake,data-loss:db

    cp "$test_dir/first/namesake/compose.yaml" .
    expect_code 0 orlop down -v
}

run_cases "$@"
