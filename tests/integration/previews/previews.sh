#!/bin/bash
# Previews on one node: their data, host names and secrets, what a deployer may do, and that they leave nothing. The cases build on each other.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
export ORLOP_CONFIG_DIR=$test_dir/config
node_start
expect_code 0 orlop init --address 127.0.0.1
import busybox
mkdir -p "$test_dir/app/files" && cd "$test_dir/app" || exit 1
cat >compose.yaml <<'YAML'
name: shop
services:
  web:
    image: busybox
    command: [sh, -c, 'echo "$$MAIL_KEY" >>/data/starts; exec httpd -f -h /data']
    environment: {MAIL_KEY: "${MAIL_KEY:-none}", DB: "${DB:-}", HOST: "${ORLOP_PREVIEW_HOST:-}", V: "${V:-1}"}
    stop_signal: SIGKILL
    ports: ["127.0.0.1:8091:80"]
    volumes: ["data:/data", "./files:/files", /anonymous]
    deploy: {update_config: {monitor: 1ms}}
    x-orlop: {route: ["http://shop.test", "http://api.shop.test"], snapshot: {schedule: "@yearly"}}
  report: {image: busybox, command: ["true"], x-orlop: {schedule: "@yearly"}}
volumes: {data: {name: uploads}}
YAML
get() { curl -s --noproxy '*' -H "Host: $1" "http://127.0.0.1/$2"; }
in_app() { orlop -p "$1" exec -T web sh -c "$2" </dev/null; }
# with KEYS [TOP-LEVEL-KEYS]: more.yaml adds these to the service
with() { echo "{services: {web: {$1}}, ${2-}}" >more.yaml; }
more=(-f compose.yaml -f more.yaml)
enable() { expect_code 0 orlop preview enable shop --domain pre.test --share DB "$@"; }
# Every trace of the app $1, apart from events.
traces() {
    local list
    for list in "app ls" "preview ls" "volume ls" "network ls" "snapshot ls" "env ls" "data ls" "image ls" "route ls"; do
        # shellcheck disable=SC2086
        (cd / && orlop $list) 2>&1 | grep -E "$1|orlop-tmp"
    done
    find "$ORLOP_STATE_DIR"/{volumes,build/apps} -maxdepth 1 -name "$1*" 2>/dev/null
    grep -rls "$1" "$ORLOP_STATE_DIR/logs"
    true
}
no_traces() { [ -z "$(traces "$1")" ]; }
expect_nothing_left() { wait_until 120 no_traces "$1" || fail "$1 has left: $(traces "$1")"; }
expect_code 0 orlop route set --node "$(orlop node ls -q)"
expect_code 0 orlop env set MAIL_KEY=real DB=password
expect_code 0 orlop up
expect_code 0 in_app shop 'echo original | tee /data/rows /files/rows'

case_bad_requests() {
    expect_output 7 "not enabled" orlop preview up a
    expect_output 2 "domain is required" orlop preview enable shop
    expect_output 5 "no such app" orlop preview enable blog --domain pre.test
    expect_output 1 "need a domain" orlop preview enable shop --domain 'a b'
    expect_output 1 "without a value" orlop preview enable shop --domain pre.test --share DB=password
    enable --max 2
    local name
    for name in A a_b a--b a- "" "$(printf %060d 0)"; do expect_output 1 "invalid preview name|at most 54" orlop preview up "$name"; done
    expect_output 1 "last for at most" orlop preview up a --ttl 8d
    expect_output 5 "has no preview" orlop preview rm a
    expect_empty "previews" orlop preview ls -q
}

case_names_of_other_apps() {
    echo '{services: {web: {image: busybox, command: ["true"], volumes: ["db:/db"]}}, volumes: {db: }}' >other.yaml
    expect_code 0 orlop -p shop-prod -f other.yaml up
    expect_output 1 "already exists" orlop preview up prod
    expect_code 0 orlop -p shop-prod down
    expect_output 1 "has volumes" orlop preview up prod
    expect_code 0 orlop volume rm shop-prod_db
    expect_code 0 orlop -p shop-next env set KEY=1
    expect_output 1 "has stored variables" orlop preview up next
}

case_data_hosts_and_variables() {
    expect_code 0 orlop env set --previews MAIL_KEY=test
    expect "the URL" http://shop-a.pre.test "$(orlop preview up a)"
    eventually '^original$' get shop-a.pre.test rows
    eventually '^original$' get shop-a--api.pre.test rows
    expect "its variables" "test password shop-a.pre.test" "$(in_app shop-a 'echo $MAIL_KEY $DB $HOST')"
    expect "the keys that it has started with" "real test" "$(in_app shop-a 'cat /data/starts' | xargs)"
    expect_absent "jobs" report orlop -p shop-a job ls
    expect_output 1 "cannot have previews" orlop -p shop-a preview up b
    expect_output 1 "cannot have previews" orlop preview enable shop-a --domain pre.test

    expect_output 0 '^original$' in_app shop-a 'cat /files/rows; echo preview | tee /data/rows /files/rows'
    expect "the original" "original original" "$(get shop.test rows) $(cat files/rows)"
}

case_nothing_comes_from_the_shell_or_untracked_files() {
    V=secret expect_output 3 "V is set in your shell, from which a preview gets nothing" orlop preview up a
    echo V=secret | tee .env >production.env
    with 'env_file: production.env'
    expect_output 3 "production.env is not in Git" orlop "${more[@]}" preview up a
    expect_output 0 "\.env is not in Git" orlop preview up a
    expect "the variable" 1 "$(in_app shop-a 'echo $V')"

    git init -q . && mv .env untracked && ln -s untracked .env && git add .env
    expect_output 0 "\.env is not in Git" orlop preview up a
    rm .env && echo V=1 >.env && echo SHARED=yes >production.env && git add .env production.env
    expect_code 0 orlop "${more[@]}" preview up a
    expect_absent "warnings" "not in Git" echo "$out"
    expect "the tracked file's variable" yes "$(in_app shop-a 'echo $SHARED')"
    rm -r .git .env
}

case_no_revision_has_the_originals_secrets() {
    expect_output 0 test orlop app diff shop-a --from 1 --to 2 --show-values
    expect_absent "the first revision" real echo "$out"
    expect_code 0 orlop app rollback shop-a web --to 1 --all
    expect_empty "its containers" orlop -p shop-a ps -q
    expect_output 0 " a +empty " orlop preview ls
    with 'command: ["false"], restart: "no"'
    expect_code 6 orlop "${more[@]}" preview up a
    expect_output 0 " a +failed " orlop preview ls
    expect_code 0 orlop preview up a
    eventually " a +ready " orlop preview ls
    expect "starts with the original's key" 1 "$(in_app shop-a 'grep -c real /data/starts')"
}

case_updates_keep_the_data_and_ignore_the_limit() {
    local pids=() pid
    for _ in 1 2 3; do
        orlop preview up b >/dev/null 2>&1 &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid" || fail "a simultaneous preview up"; done
    expect "previews" "a b" "$(orlop preview ls -q | xargs)"
    expect_output 1 "limit of 2" orlop preview up c
    expect_code 0 orlop --env-file <(echo V=2) preview up a
    expect "the update" "2 preview" "$(in_app shop-a 'echo $V $(cat /data/rows)')"
    expect_code 0 orlop app rollback shop-a --all
    eventually '^preview$' get shop-a.pre.test rows
    expect_code 0 orlop preview rm b
    expect_nothing_left shop-b
}

case_variables_reach_existing_previews() {
    expect_code 0 orlop env set --previews DB=other
    expect_code 0 orlop preview up a
    expect "an override" other "$(in_app shop-a 'echo $DB')"
    expect_code 0 orlop env rm --previews --all
    expect_code 0 orlop preview up a
    expect "without overrides" "none password" "$(in_app shop-a 'echo $MAIL_KEY $DB')"
}

case_secrets_and_host_paths_must_be_shared() {
    echo stored | orlop secret create stripe - >/dev/null && echo key >key.txt && mkdir -p certs/sub || fail "secrets"
    with "secrets: [stripe, key], volumes: ['./certs:/certs:ro']" "secrets: {stripe: {external: true}, key: {file: key.txt}}"
    expect_code 0 orlop "${more[@]}" up
    with "secrets: [x]" "secrets: {x: {external: true, name: stripe}}"
    expect_output 7 "would get secret stripe" orlop "${more[@]}" preview up a
    with "secrets: [DB]" "secrets: {DB: {file: key.txt}}"
    expect_output 7 "would get secret key" orlop "${more[@]}" preview up a
    with "volumes: ['./certs/sub:/certs:ro']"
    expect_output 7 "would get host path" orlop "${more[@]}" preview up a
    with "privileged: true"
    expect_output 3 "access to its node" orlop "${more[@]}" preview up a

    enable --share stripe --share key --share "$PWD/certs"
    with "secrets: [stripe, key], volumes: ['./certs:/certs:ro']" "secrets: {stripe: {external: true}, key: {file: key.txt}}"
    expect_code 0 orlop "${more[@]}" preview up a
    with "volumes: ['$test_dir:/all']"
    expect_output 3 "may write to host path" orlop "${more[@]}" preview up a
}

case_a_deployer_has_the_originals_rights() {
    sed 's|"./files:/files", ||' compose.yaml >remote.yaml
    expect_code 0 orlop context create ci --host 127.0.0.1 --token "$(orlop token create --user ci --app shop --build --base-image busybox 2>/dev/null)"
    echo V=3 >ci.env
    expect_output 0 "^http://shop-ci.pre.test$" orlop --env-file ci.env --context ci -f remote.yaml preview up ci
    eventually '^original$' get shop-ci.pre.test rows
    expect_code 0 orlop --context ci -p shop preview rm ci
    expect_output 7 "deploy token" orlop --context ci preview enable shop --domain other.test
    with "cap_add: [SYS_TIME]"
    expect_output 7 "only an administrator" orlop --context ci -f remote.yaml -f more.yaml preview up a
    with "ports: ['2222:80']"
    expect_output 7 "only an administrator" orlop --context ci -f remote.yaml -f more.yaml preview up a
}

case_a_closed_preview_leaves_nothing() {
    command -v buildah >/dev/null || { skip_case "buildah is not installed"; return; }
    local before
    before=$(orlop image ls --format json | jq -c 'map([.digest, .names]) | sort')
    mkdir image && printf 'FROM busybox\nRUN touch /built\n' >image/Dockerfile
    with "image: !reset null, build: image, volumes: ['old:/old']" "volumes: {old: }"
    expect_code 0 orlop --context ci -f remote.yaml -f more.yaml preview up a
    with "image: !reset null, build: image"
    expect_code 0 orlop "${more[@]}" preview up a
    expect_code 0 orlop -p shop-a snapshot create
    expect_output 0 build/apps/shop-a traces shop-a
    expect_code 0 orlop preview rm a
    expect_nothing_left shop-a
    expect "images" "$before" "$(orlop image ls --format json | jq -c 'map([.digest, .names]) | sort')"
}

case_expiry_and_down() {
    expect_code 0 orlop preview up c
    orlop preview up c --ttl 1s >/dev/null 2>&1 # it may expire before this ends
    expect_nothing_left shop-c
    expect_code 0 orlop preview up c
    expect_code 0 orlop -p shop-c down
    expect_nothing_left shop-c
}

case_backups_and_a_restore_of_the_cluster() {
    backup_local "$test_dir/repository"
    expect_code 0 orlop backup setup "${repository[@]}" --schedule "$never"
    expect_code 0 orlop preview up d
    expect_code 0 in_app shop-d 'touch /data/only-in-preview /anonymous/only-in-preview'
    expect_code 0 orlop backup run
    expect_absent "the report" shop-d echo "$out"
    expect_output 0 rows plain_restic find rows
    expect_absent "the backup" "Found" plain_restic find only-in-preview
    expect_code 0 orlop restore --cluster --force --yes "${repository[@]}"
    expect_nothing_left shop-d
}

case_previews_end_with_their_original() {
    eventually '^original$' get shop.test rows
    expect_code 0 orlop preview up e
    expect_code 0 orlop preview disable shop
    expect_nothing_left shop-e
    enable
    expect_code 0 orlop preview up e
    expect_code 0 orlop down -v
    expect_nothing_left shop-e
}

case_an_app_without_data_or_routes() {
    echo '{name: tool, services: {web: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL}}}' >tool.yaml
    expect_code 0 orlop -f tool.yaml up -d
    expect_code 0 orlop preview enable tool --domain pre.test
    expect_output 0 "has no route" orlop -f tool.yaml preview up a
}

case_migrations_canaries_and_a_failed_first_deployment() {
    cat >stack.yaml <<'YAML'
name: stack
x-base: &base {image: busybox, stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}}
services:
  db:
    <<: *base
    command: [httpd, -f, -h, /data]
    volumes: ["data:/data"]
    healthcheck: {test: [CMD, touch, /data/rows], interval: 100ms}
  migrate:
    <<: *base
    command: [sh, -c, "wget -q -O- db/rows && exit ${CODE:-0}"]
    depends_on: {db: {condition: service_healthy}}
  web:
    <<: *base
    command: [httpd, -f, -h, /slot]
    expose: [80]
    volumes: ["slot:/slot"]
    deploy: {replicas: 2, update_config: {monitor: 1ms}}
    depends_on: {migrate: {condition: service_completed_successfully}}
    x-orlop: {route: "http://stack.test", canary: {share: 10%, duration: 1h}}
volumes: {data: , slot: {name: "slot{{.Task.Slot}}"}}
YAML
    expect_code 0 orlop -f stack.yaml up
    expect_code 0 orlop -p stack exec -T --index 2 web sh -c 'echo second >/slot/rows' </dev/null
    expect_code 0 orlop preview enable stack --domain pre.test
    echo CODE=1 >failing.env
    expect_output 6 migrate orlop --env-file failing.env -f stack.yaml preview up a
    expect_output 0 "^http://stack-a.pre.test$" orlop -f stack.yaml preview up a --wait-timeout 120
    expect_output 0 '^second$' orlop -p stack-a exec -T --index 2 web cat /slot/rows </dev/null
    sed -i 's|-h, /slot]|-h, /slot, -v]|' stack.yaml
    expect_code 0 orlop -f stack.yaml preview up a --wait-timeout 120
    expect_absent "canary releases" stack-a orlop canary ls
    expect_code 0 orlop -p stack preview rm a
    expect_nothing_left stack-a
}

run_cases "$@"
