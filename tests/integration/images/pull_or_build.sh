#!/bin/bash
# Whether a deployment keeps, pulls or builds an image: for administrators and tenants, with `up` and the HTTP API.
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/registry.sh"
command -v buildah >/dev/null || { echo "SKIP: buildah is not installed"; exit 77; }
registry=localhost:5000
test_cleanup() { registry_stop_all; }
export ORLOP_REGISTRIES=$test_dir/registries.json
unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
echo "{\"insecure-registries\": [\"$registry\"], \"registry-mirrors\": [\"http://$registry\"]}" >"$ORLOP_REGISTRIES"
registry_start registry 5000
node_start
import busybox
mkdir "$test_dir/app" && cd "$test_dir/app" || fail "no directory"
printf 'FROM busybox\nENV VERSION=uncommitted\nVOLUME /data\n' >Dockerfile
expect_code 0 orlop tenant create shop --isolation any
token=$(orlop token create --api --role admin 2>/dev/null) || fail "no token"
idle='command: [sleep, 1d], stop_signal: SIGKILL'

publish() { # NAME VERSION: in the registry only
    mkdir -p release && sed "s/uncommitted/$2/" Dockerfile >release/Dockerfile
    expect_code 0 orlop build -t "$registry/$1" release
    expect_code 0 orlop push "$registry/$1"
    expect_code 0 orlop image rm "$registry/$1"
}
release() { # NAME VERSION: the same, without touching the cluster's tag
    ORLOP_TENANT='' publish upload:1 "$2 NAME=${1%:*}"
    expect_code 0 skopeo copy -q --insecure-policy --{src,dest}-tls-verify=false "docker://$registry/upload:1" "docker://$registry/$1"
}
write_web() { echo "services: {web: {$idle, $1}}" >compose.yaml; }
up_runs() { # VERSION APP [OPTION...]
    expect_code 0 orlop -p "$2" up "${@:3}"
    expect_output 0 "^VERSION=$1\$" orlop -p "$2" exec -T web env </dev/null
}
http_deploy() { # APP
    curl -sS --retry 5 --retry-connrefused -H "Authorization: Bearer $token" \
        http://127.0.0.1:738/api/v1/deploy -d "$(jq -Rs --arg app "$1" '{name: $app, files: {"compose.yaml": .}}' compose.yaml)"
}
http_changes_nothing() { expect_output 0 '"changed":false' http_deploy "$1"; }

case_build_does_not_shadow_the_registry() {
    publish shop:9 released
    write_web "image: '$registry/shop:9', build: ."
    up_runs released production
    up_runs uncommitted staging --build --pull always
    up_runs uncommitted staging
    http_changes_nothing production
    up_runs released production
    ORLOP_TENANT=shop up_runs released site
    up_runs released new
}

case_build_does_not_shadow_docker_hub() {
    publish library/proxy:1 released
    write_web "image: 'proxy:1'"
    up_runs released hub-production
    write_web "image: 'proxy:1', build: {context: ., labels: [build=\$BUILD]}"
    BUILD=1 expect_code 0 orlop -p hub-staging build
    BUILD=2 up_runs uncommitted hub-staging --build
    write_web "image: 'proxy:1'"
    http_changes_nothing hub-production
    up_runs released hub-production
    up_runs released hub-new
}

case_build_does_not_shadow_a_tenants_pull() {
    publish library/cache:1 released
    expect_code 0 orlop image tag busybox cache:1
    expect_code 0 orlop image rm cache:1
    write_web "image: 'cache:1'"
    ORLOP_TENANT=shop up_runs released cache
    write_web "image: 'cache:1', build: ."
    up_runs uncommitted cache-staging --build
    write_web "image: 'cache:1'"
    ORLOP_TENANT=shop up_runs released cache
    ORLOP_TENANT=shop up_runs released cache-new
}

case_local_name_is_not_pulled_from_docker_hub() {
    publish library/tool:1 unrelated
    for n in 1 2; do
        write_web "image: 'tool:1', build: {context: ., labels: [build=$n]}"
        expect_code 0 orlop -p tool-maker build
        write_web "image: 'tool:1'"
        up_runs uncommitted tool-user
        expect_output 0 "^$n\$" orlop image inspect -f '{{.Config.Labels.build}}' "$(orlop inspect -f '{{.Image}}' tool-user-web-1)"
    done
    expect_output 0 "'tool:1' is another Compose file's build, not Docker Hub's" orlop -p tool-user up
    write_web "image: 'tool:1', pull_policy: never"
    expect_code 0 orlop -p tool-user up
    expect_empty "the warning" grep "Docker Hub" <<<"$out"
}

case_apps_with_the_same_sources_share_a_local_name() {
    write_web "image: same, build: ."
    up_runs uncommitted same-production
    up_runs uncommitted same-staging --build
    expect_output 0 "nothing changed" orlop -p same-production up
    expect_code 0 orlop image tag same alias
    write_web "image: alias"
    expect_code 0 orlop -p same-user up
    expect_empty "a warning about an explicit tag" grep "Docker Hub" <<<"$out"
}

case_local_image_is_built_once_and_shared() {
    local image="image: '$registry/local:1'"
    echo "services: {a: {$idle, $image}, b: &b {$idle, $image, build: .}, web: *b}" >compose.yaml
    expect_output 3 "no such image" orlop -p maker up --no-build
    up_runs uncommitted maker
    expect_code 0 orlop -p maker up --build
    expect "builds" 1 "$(grep -c ': built$' <<<"$out")"
    expect_code 0 orlop -p maker up --pull always
    expect "builds after a failed pull" 0 "$(grep -c ': built$' <<<"$out")"
    write_web "$image"
    up_runs uncommitted user
    mkdir rebuilt && sed s/uncommitted/rebuilt/ Dockerfile >rebuilt/Dockerfile
    write_web "$image, build: rebuilt"
    expect_code 0 orlop -p maker build
    write_web "$image"
    up_runs rebuilt user
}

case_tenant_keeps_its_image_when_the_tag_moves() {
    publish postgres:15 15.1
    write_web "image: '$registry/postgres:15'"
    ORLOP_TENANT=shop up_runs 15.1 db
    publish postgres:15 15.2
    ORLOP_TENANT=shop up_runs 15.1 db
    expect_code 0 orlop dev --stop --keep
    node_start
    ORLOP_TENANT=shop up_runs 15.1 db
    expect_code 0 orlop --tenant shop pull
    expect_code 0 orlop volume create logged-after-the-pull
    expect_code 0 kill -KILL "$(holder scheduler)"
    ORLOP_TENANT=shop up_runs 15.2 db
}

case_deployment_does_not_change_another_app() {
    local -x ORLOP_TENANT
    local tenant name
    for tenant in '' shop; do
        name=common$tenant:1
        ORLOP_TENANT=$tenant
        write_web "image: '$registry/$name'"
        release "$name" 1
        up_runs 1 common-production
        release "$name" 2
        up_runs 2 common-staging --pull always
        up_runs 1 common-production
        up_runs 2 common-staging

        expect_code 0 orlop pull
        up_runs 2 common-production

        # The explicit pull still counts after the tag has moved on.
        release "$name" 3
        expect_code 0 orlop pull
        release "$name" 4
        up_runs 4 common-staging --pull always
        up_runs 3 common-production
    done
}

case_prune_keeps_an_update_that_lost_its_tag() {
    write_web "image: '$registry/hotfix:1'"
    release hotfix:1 1
    up_runs 1 hotfix-production
    mkdir hotfix && sed s/uncommitted/local/ Dockerfile >hotfix/Dockerfile
    expect_code 0 orlop build -t "$registry/hotfix:1" hotfix
    release hotfix:1 2
    up_runs 2 hotfix-staging --pull always
    expect_code 0 orlop image prune --force
    up_runs local hotfix-production
}

case_http_deployment_does_not_change_another_app() {
    release api:1 1
    write_web "image: '$registry/api:1'"
    up_runs 1 api-production
    release api:1 2
    write_web "image: '$registry/api:1', pull_policy: always"
    expect_output 0 '"changed":true' http_deploy api-staging
    eventually '^VERSION=2$' orlop -p api-staging exec -T web env </dev/null
    http_changes_nothing api-staging # moves the tag, because the node now has the image
    write_web "image: '$registry/api:1'"
    http_changes_nothing api-production
    expect_code 0 orlop image tag busybox "$registry/api:1"
    expect_output 0 'web: image changed' orlop -p api-production up -d
}

case_never_contacts_no_registry() {
    local container requests
    release never:1 never
    write_web "image: '$registry/never:1'"
    up_runs never never
    container=$(orlop -p never ps -q)
    write_web "image: '$registry/never:1', pull_policy: never"
    up_runs never never
    expect "the container after a change of policy" "$container" "$(orlop -p never ps -q)"

    requests=$(grep -c /v2/never/ "$test_dir/registry/log") || fail "the registry has logged no request"
    expect_output 0 Skipped orlop -p never pull
    expect_code 0 orlop image outdated never
    expect_code 0 orlop -p never rm --stop --force
    eventually '^deleted' orlop image rm --force "$(orlop image ls -q --filter "reference=$registry/never")"
    orlop -p never scale web=2 --detach
    eventually 'pull_policy. is .never' orlop -p never why web
    expect "requests to the registry" "$requests" "$(grep -c /v2/never/ "$test_dir/registry/log")"
    expect_code 0 orlop -p never down
}

case_http_shares_the_volumes_of_an_image() {
    echo "services: {db: {$idle, build: .}, sidecar: {$idle, image: busybox, volumes_from: [db]}}" >compose.yaml
    expect_code 0 orlop -p store up
    expect_code 0 orlop -p store exec -T db touch /data/table </dev/null
    http_changes_nothing store
    expect_code 0 orlop -p store exec -T sidecar ls /data/table </dev/null
}

case_tenant_pulls_once_per_interval() {
    publish daily:1 monday
    write_web "image: '$registry/daily:1', pull_policy: daily"
    ORLOP_TENANT=shop up_runs monday daily
    publish daily:1 tuesday
    ORLOP_TENANT=shop up_runs monday daily
    write_web "image: '$registry/daily:1', pull_policy: every_1s"
    ORLOP_TENANT=shop eventually "web: image changed" orlop -p daily up -d
}

case_tenant_shares_the_volumes_of_a_registry_image() {
    publish lender:1 lender
    export ORLOP_TENANT=shop
    echo "services: {db: {$idle, image: '$registry/lender:1'}, sidecar: {$idle, image: busybox, volumes_from: [db]}}" >compose.yaml
    token=$(ORLOP_TENANT='' orlop token create --api --role admin --tenant shop 2>/dev/null) || fail "no token"
    expect_output 0 '"changed":true' http_deploy lent
    expect_output 0 "nothing changed" orlop -p lent up
    expect_code 0 orlop -p lent exec -T db touch /data/table </dev/null
    expect_code 0 orlop -p lent exec -T sidecar ls /data/table </dev/null
    expect_code 7 orlop image inspect busybox
}

case_up_names_the_change() {
    write_version() { echo "{services: {web: {$idle, image: busybox, environment: [V=$1], configs: [site]}}, configs: {site: {content: v$1}}}" >compose.yaml; }
    write_version 1
    expect_code 0 orlop -p named up
    write_version 2
    expect_output 0 "Recreated on .*: environment, config site changed$" orlop -p named up --dry-run
    expect_output 0 "^  web: environment, config site changed$" orlop -p named up -d
}

case_dry_run_of_a_build() {
    echo "services: {web: {$idle, build: .}, user: {$idle, image: draft-web}, db: {$idle, image: busybox}}" >compose.yaml
    expect_code 0 orlop -p draft up
    expect_output 0 "draft-web-1  Unchanged" orlop -p draft up --dry-run
    expect_output 0 "Image draft-web  Built" orlop -p draft up --dry-run --build
    expect "unknown containers in: $out" 2 "$(grep -c "Unknown on .*: recreated if its image changes" <<<"$out")"
    expect_match "another image" "draft-db-1  Unchanged" "$out"
}

case_dry_run_of_a_pull() {
    local -x ORLOP_TENANT=''
    write_web "image: '$registry/planned:1', build: ."
    expect_output 0 "planned:1  Built" orlop -p plan up --dry-run
    write_web "image: '$registry/planned:1'"
    expect_output 3 "no such image" orlop -p plan up --dry-run
    publish planned:1 old
    for ORLOP_TENANT in shop ''; do
        expect_output 0 "planned:1  Pulled" orlop -p plan up --dry-run
        up_runs old plan
    done
    publish planned:1 new
    ORLOP_TENANT=shop
    expect_output 0 "plan-web-1  Unknown" orlop -p plan up --dry-run --pull always
    up_runs old plan
}

run_cases "$@"
