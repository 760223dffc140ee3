#!/bin/bash
# Production gets the commit and images that staging has built without root and accepted, with its own variables, route and data, while the node that
# built them is down. No request fails.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
for tool in buildah haproxy; do PATH=$PATH:/usr/sbin command -v $tool >/dev/null || { echo "SKIP: needs $tool"; exit 77; }; done
client=
stop_client() { [ -z "$client" ] || { kill "$client" && wait "$client"; }; client=; }
test_cleanup() { gitea_stop; stop_client; }
cluster_new 3
gitea_start "$(address 254)"
builder=$(leader)
at=$((builder % 3 + 1))
ask() { on "$at" orlop "$@" </dev/null; }
expect_code 0 ask image import "$images/busybox.tar" busybox
expect_code 0 ask route set --node "m$at"

repository shop
cat >compose.yaml <<YAML
x-common: &common
  stop_signal: SIGKILL
  deploy: {placement: {constraints: ["node.hostname == \${NODE}"]}, update_config: {monitor: 1ms}}
services:
  web:
    <<: *common
    build: {context: ., network: none}
    environment: {COMMIT: "\${ORLOP_COMMIT_SHORT}", GREETING: "\${GREETING}"}
    healthcheck: {test: [CMD, wget, -qO-, "http://127.0.0.1/"], interval: 1h, start_period: 1h, start_interval: 100ms}
    x-orlop: {route: "http://\${HOST}"}
  db: {<<: *common, image: busybox, command: [sleep, 1d], volumes: ["data:/data"]}
volumes: {data: {}}
YAML
# Like an unpinned installation of dependencies, no two builds give the same page.
release() { # VERSION [COMMAND]
    printf 'FROM busybox\nRUN mkdir /www && echo "%s $(cat /proc/sys/kernel/random/uuid)" >/www/index.html\nEXPOSE 80\nCMD %s\n' \
        "$1" "${2-httpd -f -h /www}" >Dockerfile
    push "release $1"
}
add() { ask source add "$1" "$url" --token "$test_dir/token" --every 1h "${@:2}"; }
page() { curl -sS -m 60 -H "Host: $1.test" "http://$(address "$at")/"; }
setting() { ask -p "$1" exec -T web sh -c "echo \$$2"; }
digests() { ask inspect "$1-web-1" "$1-db-1" --format '{{.Image}}' | xargs; }
newest_author() { ask app history shop --format json | jq -r 'max_by(.revision).user'; }
state() { ask source ls --format json | jq -r "if type == \"array\" then .[] else . end | select(.app == \"$1\") | .state + \" \" + .detail"; }

echo "== staging"
release 1
first=$commit
expect_code 0 ask -p staging env set HOST=staging.test GREETING=testing NODE="m$at"
expect_code 0 ask node label "m$builder" orlop.builder=true
expect_output 3 "service db: the image busybox was built or imported" add staging --build --base-image busybox
expect_code 0 ask source sync staging --approve "$commit" --wait
expect_output 0 "building on m$builder" ask source logs staging
expect "the commit's variable" "${first:0:7}" "$(setting staging COMMIT)"

echo "== what cannot be promoted"
expect_output 5 'source add shop URL --promote-only' ask promote staging shop
expect_output 2 'neither builds' add shop --promote-only --build
expect_output 0 "nothing is deployed until" add shop --promote-only
expect_match "the state" '^waiting .*orlop promote' "$(state shop)"
expect_output 1 'nothing was promoted to shop yet' ask source sync shop --redeploy
expect_output 5 'app nowhere is not deployed' ask promote nowhere shop
expect_output 5 'app shop is not deployed' ask promote shop shop
expect_output 3 'GREETING|HOST|NODE' ask promote staging shop
expect_match "the state after a refusal" '^waiting' "$(state shop)"

echo "== the first promotion"
expect_code 0 ask -p shop env set HOST=shop.test GREETING=welcome NODE="m$((at % 3 + 1))"
expect_output 0 "Image of web: none -> sha256:.* \(staging-web" ask promote staging shop --dry-run
expect_absent "apps after a dry run" '^shop' ask app ls
expect_output 0 "commit ${first:0:7} serves" ask promote staging shop
eventually '^1 ' page shop
expect "the page" "$(page staging)" "$(page shop)"
expect "the variable" welcome "$(setting shop GREETING)"
expect "the state" "current promoted from staging" "$(state shop)"
expect_output 0 'source-promote .*app=shop from_app=staging' ask audit
expect "who has promoted" root "$(newest_author)"
expect_code 0 ask -p shop exec -T db sh -c 'echo orders >/data/file'
old_page=$(page shop)

echo "== a push reaches only staging, and a change of variables keeps the promoted images"
release 2
second=$commit
expect_code 0 ask source sync staging --wait
expect_output 0 'no new commit' ask source sync shop
expect_code 0 ask -p shop env set GREETING=hello
expect_code 0 ask source sync shop --redeploy --wait
eventually '^hello$' setting shop GREETING
expect "who has redeployed" "source shop" "$(newest_author)"
expect "the page after a redeployment" "$old_page" "$(page shop)"

echo "== staging rejects a release, and the node that built the accepted one dies"
release 3 false
expect_code 6 ask source sync staging --wait
machine_kill "$builder"
eventually "^m$builder +down" ask node ls
while :; do page shop; nap 0.05; done >"$test_dir/responses" 2>&1 &
client=$!
expect_output 0 "Commit: +${second:0:7} release 2" ask promote staging shop
expect_match "the current commit" "Replaces: +${first:0:7} release 1" "$out"
expect_match "the warning" "source of staging is in the state 'rollout-failed'" "$out"
wait_until 60 grep -q '^2 ' "$test_dir/responses" || fail "production does not serve the new release"
stop_client
expect_empty "failed requests" awk '!/^[12] [0-9a-f-]+$/' "$test_dir/responses"
eventually "^$(page staging)\$" page shop
eventually "^$(digests staging)\$" digests shop
expect_output 0 '^orders$' ask -p shop exec -T db cat /data/file

echo "== a change of variables does not undo a rollback"
expect_code 0 ask -p shop app rollback
expect_output 1 'over a manual change' ask -p shop env set GREETING=again --deploy
eventually "^$old_page\$" page shop
expect_output 0 '^To deploy now and keep a rollback: orlop promote shop shop$' ask -p shop env set GREETING=again
expect_output 0 "commit ${first:0:7} serves" ask promote shop shop
eventually '^again$' setting shop GREETING
expect "the page with the new variable" "$old_page" "$(page shop)"
expect_match "the state" '^current it keeps the commit of revision [0-9]+ until the next promotion' "$(state shop)"

echo "== a source that follows a branch keeps a promotion until its next commit"
expect_code 0 git push origin "$first:refs/heads/production"
expect_code 0 add shop --replace --ref production --allow-build
expect_code 0 ask source sync shop --wait
eventually '^1 ' page shop
expect_code 0 ask promote staging shop
expect_output 0 'no new commit' ask source sync shop
eventually "^$(page staging)\$" page shop
release 4
expect_code 0 git push origin HEAD:production
expect_code 0 ask source sync shop --wait
eventually '^4 ' page shop

echo "== a promotion to the app itself does not drop a release in progress"
sed -i 's/monitor: 1ms/monitor: 1h/' compose.yaml
release 5
expect_code 0 git push origin HEAD:production
expect_code 0 ask source sync shop
expect_output 1 'shop is deploying a newer release' ask promote shop shop
