#!/bin/bash
# Git sources on one node, with a real Gitea: what is deployed, what is rejected, and what a poll leaves alone.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
# shellcheck source=tests/lib/registry.sh
. "$test_root/tests/lib/registry.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
test_cleanup() {
    gitea_stop
    registry_stop_all
    [ ! -e "$test_dir/receiver.pid" ] || kill "$(<"$test_dir/receiver.pid")"
}
registry_start registry 5000
registry_put registry 5000 "oci-archive:$images/busybox.tar" busybox:1
gitea_start 127.0.0.1
node_start >/dev/null

# compose VERSION [KEYS-OF-WEB]
compose() {
    cat >compose.yaml <<YAML
x-idle: &idle {image: "localhost:5000/busybox:1", command: [sleep, 1d], stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}}
services:
  web: {<<: *idle, environment: {VERSION: "$1"}, ${2-}}
  db: {<<: *idle, volumes: ["data:/data"]}
volumes: {data: {}}
YAML
}
add() { orlop source add "$1" "$url" --token "$test_dir/token" --every 1h "${@:2}"; }
field() { orlop source ls --format json | jq -r --arg app "$1" ".[] | select(.app == \$app) | $2"; }
revision() { orlop app history "$1" --format json | jq '.[0].revision'; }
serves() { eventually "^$2\$" variable "$1-web-1" VERSION && eventually "^$1 +running" orlop app ls; }
container() { orlop inspect "$1" --format '{{.Id}}'; }
problems() { orlop status --format json | jq -r --arg app "$1" '.problems[] | select(.app == $app) | .code + " " + .text'; }
remedies() { orlop status --format json | jq -r --arg app "$1" '.problems[] | select(.app == $app) | .remedy'; }
no_problems() { [ "$(orlop status --format json | jq --arg app "$1" 'any(.problems[]; .app == $app)')" = false ]; }
start() { repository "$1" && compose 1 && push first && expect_code 0 add "$@" && serves "$1" 1; }
finish() { expect_code 0 orlop source rm "$1" && expect_code 0 orlop -p "$1" down -v; }

case_only_changed_services_restart() {
    repository shop
    mkdir conf && echo one >conf/site
    compose 1 'volumes: ["./conf:/conf:ro"]' && push first
    expect_output 0 "commit ${commit:0:7} is written as revision 1" add shop
    serves shop 1
    local web db
    web=$(container shop-web-1) db=$(container shop-db-1)
    iconv -f UTF-8 -t UTF-16 compose.yaml >wide && mv wide compose.yaml # as Windows tools save it
    echo text >README && push unrelated
    expect_output 0 "is the same as revision" orlop source sync shop
    expect "web after an unrelated commit" "$web" "$(container shop-web-1)"
    echo two >conf/site && push "change a mounted file"
    expect_code 0 orlop source sync shop
    eventually '^two$' orlop exec shop-web-1 cat /conf/site
    expect "db" "$db" "$(container shop-db-1)"
    expect "the history" "$commit Author change a mounted file source shop" \
        "$(orlop app history shop --format json | jq -r '.[0] | [.commit.id, .commit.author, .commit.subject, .user] | join(" ")')"
    eventually "^current $commit $commit token\$" field shop '[.state, .head, .deployed.id, .credential] | join(" ")'
    expect_empty "the token" grep -rlF -f "$test_dir/token" "$ORLOP_RUN_DIR/logs" <(orlop source ls --format json; orlop source logs shop; orlop audit)
    finish shop
}

case_broken_commit_and_force_push() {
    start broken
    orlop exec broken-db-1 sh -c 'echo kept >/data/file' || fail "write"
    push "nothing changes" && expect_code 0 orlop source sync broken
    local deployed=$commit
    echo 'services: [' >compose.yaml && push broken
    expect_output 3 "commit ${commit:0:7} of broken was rejected: .*compose.yaml" orlop source sync broken
    eventually "^source.rejected commit ${commit:0:7}" problems broken
    expect "the deployed commit" "$deployed" "$(field broken .deployed.id)"
    local attempt
    attempt=$(field broken .last.time_unix_ms)
    expect_code 3 orlop source sync broken
    expect "a rejected commit is not retried" "$attempt" "$(field broken .last.time_unix_ms)"
    serves broken 1
    git checkout -q --orphan other && git branch -q -M main && compose 2 && push "unrelated history"
    expect_code 0 orlop source sync broken
    serves broken 2
    wait_until 60 no_problems broken || fail "$(problems broken)"
    compose "\${PASSWORD}" && push "a variable of a .env that Git ignores"
    expect_output 3 "rejected: .*PASSWORD.*not set" orlop source sync broken
    compose 3 'image: "localhost:5000/missing"' && push "an image that cannot be pulled"
    expect_output 3 "missing" orlop source sync broken
    serves broken 2
    expect "the data" kept "$(orlop exec broken-db-1 cat /data/file)"
    finish broken
}

case_failed_rollout_is_not_current() {
    start crashes
    compose 2 'entrypoint: ["false"]' && push "web exits at once"
    sed -i 's/monitor: 1ms/monitor: 1h/' compose.yaml && push "so that the update sees the exit"
    expect_code 0 orlop source sync crashes
    eventually '^rollout-failed$' field crashes .state
    expect_output 0 "update has failed" orlop source ls
    eventually 'orlop source sync --redeploy crashes' remedies crashes
    expect_output 0 'orlop source sync --redeploy crashes' orlop -p crashes why
    expect_code 0 orlop source pause crashes
    eventually 'orlop up' remedies crashes
    expect_code 0 orlop source resume crashes
    compose 3 && push repaired
    expect_code 0 orlop source sync --redeploy crashes
    serves crashes 3
    eventually '^current$' field crashes .state
    finish crashes
}

case_polls_do_not_undo_the_operator() {
    start hands
    compose 2 && push second && expect_code 0 orlop source sync hands && serves hands 2
    expect_code 0 orlop app rollback hands
    expect_output 0 "no new commit" orlop source sync hands
    expect_output 0 "rolled back after this commit" field hands .detail
    expect "the rollback's commit" first "$(orlop app history hands --format json | jq -r '.[0].commit.subject')"
    serves hands 1
    expect_code 0 orlop -p hands stop db
    compose 3 && push third && expect_code 0 orlop source sync hands
    eventually '^3$' variable hands-web-1 VERSION
    expect "the stopped service" exited "$(orlop inspect hands-db-1 --format '{{.State.Status}}')"
    expect_code 0 orlop -p hands down
    expect "after down" paused "$(field hands .state)"
    expect_output 1 "orlop source resume hands" orlop source sync hands
    expect_output 0 "settings are saved" add hands --replace
    expect_code 0 orlop source resume hands
    serves hands 3
    finish hands
}

case_polling_and_its_failures() {
    repository polled && compose 1 && push first
    ssh-keygen -q -t ed25519 -N '' -f "$test_dir/deploy_key"
    add_key() { gitea_api POST repos/team/polled/keys "{\"title\": \"k\", \"read_only\": true, \"key\": \"$(<"$test_dir/deploy_key.pub")\"}" | jq .id; }
    local key ssh_url=ssh://git@127.0.0.1:2222/team/polled.git
    key=$(add_key)
    sed 's/$/\r/; 1s/^/\xef\xbb\xbf/' "$test_dir/deploy_key" >"$test_dir/from_windows"
    expect_code 0 orlop source add polled $ssh_url --ssh-key "$test_dir/from_windows" --every 1s
    compose 2 && push second
    serves polled 2
    gitea_api DELETE "repos/team/polled/keys/$key"
    eventually "^source.failed .*Permission denied" problems polled
    compose 3 && push third
    serves polled 2
    add_key >/dev/null
    serves polled 3
    wait_until 60 no_problems polled || fail "$(problems polled)"
    echo "[127.0.0.1]:2222 $(<"$test_dir/deploy_key.pub")" >"$test_dir/other_host"
    expect_output 1 "host key" orlop source add --replace polled $ssh_url --ssh-key "$test_dir/deploy_key" --known-hosts "$test_dir/other_host"
    expect_output 1 "needs a token" orlop source add --replace polled "$url"
    expect_output 1 "no branch or tag 'gone'" add polled --replace --ref gone
    serves polled 3
    finish polled
}

case_webhooks() {
    start hooked
    local hook secret version before
    expect_code 0 orlop source webhook hooked
    hook=$(awk '/^URL:/ {print $2}' <<<"$out") secret=$(awk '/^Secret:/ {print $2}' <<<"$out")
    post() { curl -s -o /dev/null -w '%{http_code}' -d '{"ref": "x"}' "$@"; }
    sign() { printf '{"ref": "x"}' | openssl dgst -sha256 -hmac "$1" -r | cut -d ' ' -f 1; }
    expect "unsigned" 401 "$(post "$hook")"
    expect "a wrong secret" 401 "$(post -H "X-Hub-Signature-256: sha256=$(sign wrong)" "$hook")"
    expect "another app" 401 "$(post -H "X-Gitlab-Token: $secret" "${hook%/*}/none")"
    expect "GitHub" 202 "$(post -H "X-Hub-Signature-256: sha256=$(sign "$secret")" "$hook")"
    expect "GitLab" 202 "$(post -H "X-Gitlab-Token: $secret" "$hook")"
    gitea_webhook hooked "$hook" "$secret"
    compose 2 && push second
    serves hooked 2
    before=$(revision hooked)
    for version in {3..12}; do compose "$version" && git commit -qam "version $version"; done
    local pushes=()
    for version in {9..0}; do
        git push -q origin "HEAD~$version:main" 2>/dev/null & # those that lose the race fail
        pushes+=($!)
    done
    wait "${pushes[@]}"
    git push -q origin main 2>/dev/null || fail "git push"
    serves hooked 12
    eventually "^current $(git rev-parse HEAD)" field hooked '.state + " " + .deployed.id'
    [ "$(revision hooked)" -gt "$before" ] || fail "no new revision"
    finish hooked
}

case_rights_of_a_deploy_token() {
    start limited
    local keys
    for keys in 'privileged: true' 'volumes: ["/etc:/host:ro"]' 'pid: host' 'ports: ["8080:80"]' 'cap_add: [SYS_NICE]'; do
        compose 2 "$keys" && push "$keys"
        expect_output 3 "only an administrator" orlop source sync limited
    done
    compose 2 'cap_add: [SYS_NICE], pid: host' && push "two at once"
    expect_output 3 "PID namespace in web; .*SYS_NICE in web" orlop source sync limited
    compose 2 'cap_add: [SYS_NICE]' && push "one of them" && expect_code 3 orlop source sync limited
    expect_match "the remedy" "orlop source sync limited --approve $commit" "$out"
    eventually "orlop source sync limited --approve $commit" orlop status
    expect_output 1 "not at the approved one" orlop source sync limited --approve "$(git rev-parse HEAD~)"
    expect_code 0 orlop source sync limited --approve "$commit"
    serves limited 2
    compose 3 'cap_add: [SYS_NICE]' && push "the capability stays" && expect_code 0 orlop source sync limited
    echo private >file && tar -cf "$test_dir/private.tar" file && expect_code 0 orlop image import "$test_dir/private.tar" private
    compose 4 'image: private' && push "an imported image"
    expect_output 3 "built or imported" orlop source sync limited
    echo 'FROM busybox' >Dockerfile && compose 4 'image: built, build: .' && push build
    expect_output 3 "replace and --build" orlop source sync limited
    serves limited 3
    finish limited
}

case_nothing_leaves_the_checkout() {
    start paths
    echo 'VERSION=outside' >"$test_dir/outside.env" && chmod -R a+rX "$test_dir/outside.env"
    echo 'services: {outside: {image: busybox}}' >"$test_dir/outside.yaml"
    rejected() { push "$1" && expect_output 3 "$2" orlop source sync paths; }
    compose 2 "env_file: $test_dir/outside.env" && rejected absolute outside.env
    compose 2 "env_file: ../../../..$test_dir/outside.env" && rejected relative outside.env
    ln -s "$test_dir/outside.env" link && compose 2 'env_file: link' && rejected "symbolic link" link
    compose 2 && echo "include: [$test_dir/outside.yaml]" >>compose.yaml && rejected include outside.yaml
    compose 2 'volumes: ["../etc:/data"]' && rejected "a mount above the checkout" "outside the repository"
    serves paths 1
    finish paths
}

case_without_builds_the_image_is_pulled() {
    local image=localhost:5000/moving:main before
    registry_put registry 5000 "oci-archive:$images/busybox.tar" moving:main
    repository pulled && echo 'FROM scratch' >Dockerfile && compose 1 "image: '$image', build: ." && push first
    expect_code 0 add pulled
    before=$(revision pulled)
    registry_put registry 5000 "oci-archive:$images/nginx.tar" moving:main
    push "new code" && expect_output 0 "written as revision $((before + 1))" orlop source sync pulled
    registry_stop registry
    push "the registry is down"
    out=$(orlop source sync pulled 2>&1)
    local code=$?
    : >"$test_dir/registry/log" && registry_start registry 5000
    expect "a failed pull: $out" 1 $code
    finish pulled
}

case_private_registry() {
    export DOCKER_CONFIG=$test_dir/logins
    registry_start private 5001 login
    for image in base app; do registry_put private 5001 "oci-archive:$images/busybox.tar" $image:1; done
    repository private
    echo 'FROM localhost:5001/base:1' >Dockerfile
    compose 1 'image: private-web, build: .' && sed -i 's|5000/busybox|5001/app|' compose.yaml && push first
    expect_output 2 "run 'orlop login localhost:5001' first" add private --registry localhost:5001
    expect_output 2 "not a host" add private --registry acme
    expect_code 0 orlop login localhost:5001 -u "$registry_user" --password-stdin <<<"$registry_password"
    expect_output 3 "replace and --registry HOST" add private --allow-build
    eventually "replace and --registry HOST" remedies private
    expect_code 0 add private --allow-build --replace --registry http://localhost:5001/
    serves private 1
    expect_absent "the password" sesame eval 'orlop source ls --format json; orlop source logs private; orlop audit'

    # Without --registry, only the app's stored copy can authorize this pull.
    registry_put private 5001 "oci-archive:$images/busybox.tar" app:2
    sed -i s/app:1/app:2/ compose.yaml && push second
    expect_output 0 "revision 2" add private --allow-build --replace
    finish private
}

case_oversized_repository() {
    start large --max-size 2m
    head -c 5M /dev/urandom >blob && compose 2 && push "too large"
    expect_output 3 "more than 2 MiB.*--max-size" orlop source sync large
    eventually "^source.rejected" problems large
    serves large 1
    expect_code 0 add large --replace --max-size 20m
    serves large 2
    finish large
}

case_tags_paths_and_private_submodules() {
    repository library && echo shared >file && push first
    repository parts && mkdir deploy
    git -c protocol.file.allow=always submodule -q add "$test_dir/library" deploy/library || fail "git submodule"
    git config -f .gitmodules submodule.deploy/library.url ../library.git
    (cd deploy && compose 1 'volumes: ["./library:/library:ro"]') && push first
    git tag -a -m release v1 && git push -q origin v1 2>/dev/null || fail "git push"
    (cd deploy && compose 2) && push "after the tag"
    expect_code 0 add parts --ref v1 --path deploy
    serves parts 1
    expect "the submodule" "file shared" "$(orlop exec parts-web-1 sh -c 'ls -A /library; cat /library/file' | xargs)"
    expect_output 3 "no directory missing" add parts --replace --path missing
    finish parts
}

case_texts_stay_text() {
    # shellcheck disable=SC2016 # the shell must not expand them, here or anywhere
    local branch='a$(id)`id`;<b>' subject=$'$(touch /tmp/x) \e[31m<b>%s%n \xff'
    repository texts && git checkout -q -b "$branch" && compose 1
    GIT_AUTHOR_NAME=$'@everyone \e]0;title\a' push "$subject" 2>/dev/null
    expect_code 0 add texts --ref "$branch"
    expect "the branch" "$branch" "$(field texts .deployed.ref)"
    expect_match "the subject" '^\$\(touch /tmp/x\) .*<b>%s%n' "$(field texts .deployed.subject)"
    expect_absent "control characters" $'[\e\a]' eval 'orlop source ls; orlop source logs texts; orlop app history texts'
    "$test_root/tests/integration/monitoring/webhooks.py" 127.0.0.1 8000 "$test_dir" >"$test_dir/receiver" &
    echo $! >"$test_dir/receiver.pid"
    expect_code 0 orlop webhook add team http://127.0.0.1:8000/team --payload slack --kind service.update
    serves texts 1
    compose 2 && GIT_AUTHOR_NAME='@everyone & co' push $'<!channel> \e[31m*now*'
    expect_code 0 orlop source sync texts
    eventually "commit ${commit:0:7} by @everyone &amp; co: &lt;!channel&gt; .\[31m\*now\*\): done false$" jq -r '"\(.text) \(.mrkdwn)"' "$test_dir/team.chat"
    expect_code 0 orlop webhook rm team
    finish texts
}

case_server_that_does_not_respond() {
    repository silent
    kill -STOP "$gitea_pid"
    out=$(add silent --wait-timeout 1s 2>&1)
    local code=$?
    kill -CONT "$gitea_pid"
    expect_match "the timeout" "^1 .*timed out" "$code ${out//$'\n'/ }"
    expect_code 0 orlop source rm silent
}

case_bad_settings() {
    local bad
    for bad in "$test_dir" "file://$test_dir" "ext::sh" "-oProxyCommand=x:y" "ssh://-x/y" "https://user:secret@127.0.0.1/x"; do
        expect_code 2 orlop source add bad -- "$bad"
    done
    expect_code 2 orlop source add bad "$gitea_url/x.git" --ref=--upload-pack=x
    expect_code 2 orlop source add bad "$gitea_url/x.git" --path ../x
    expect_code 2 orlop source add "Bad Name" "$gitea_url/x.git"
    expect_code 2 orlop source add bad "$gitea_url/x.git" --token /dev/null
    expect_code 5 orlop source sync bad
    expect_absent "the sources" "^bad" orlop source ls
}

# Last, because it replaces the node.
case_backup_has_the_mounted_files() {
    repository saved
    mkdir conf && echo one >conf/site
    compose 1 'volumes: ["./conf:/conf:ro"]' && push first
    expect_code 0 add saved
    serves saved 1
    backup_local "$test_dir/backups"
    expect_code 0 orlop backup setup "${repository[@]}" --schedule "$never"
    expect_code 0 orlop backup run
    expect_code 0 orlop dev --stop
    rm -rf "$ORLOP_STATE_DIR"
    node_start >/dev/null
    expect_output 0 "orlop source resume saved" orlop restore --cluster --yes "${repository[@]}"
    eventually '^one$' orlop exec saved-web-1 cat /conf/site
    expect_code 0 orlop source resume saved
    expect_code 0 orlop backup state --unencrypted "$test_dir/state.backup"
    expect_output 0 "orlop source resume saved" orlop restore --cluster --force --yes --from "$test_dir/state.backup"
}

run_cases "$@"
