#!/bin/bash
# Previews of pull requests: with a real Gitea, and with a mock of GitHub and GitLab.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
# shellcheck source=tests/lib/forge.sh
. "$test_root/tests/lib/forge.sh"
for tool in buildah haproxy; do PATH=$PATH:/usr/sbin command -v $tool >/dev/null || { echo "SKIP: needs $tool"; exit 77; }; done
sops=$("$test_root/tests/lib/conda_install" --path sops)
[ -x "$sops" ] || { echo "SKIP: needs tests/lib/conda_install sops, which needs micromamba"; exit 77; }
export PATH=${sops%/*}:$PATH SOPS_DISABLE_VERSION_CHECK=1 HOME=$test_dir XDG_CONFIG_HOME=$test_dir/config
test_cleanup() { gitea_stop; forge_stop; }
gitea_start 127.0.0.1
forge_start 127.0.0.1
ORLOP_TEST_PAUSE_MS=1 node_start >/dev/null
expect_code 0 orlop init --address 127.0.0.1
import busybox

previews() { orlop preview ls --format json 2>/dev/null | jq -r --arg app "$1" '[.[] | select(.original == $app) | .name] | sort | "[" + join(" ") + "]"'; }
has_previews() { eventually "^\\[$2\\]\$" previews "$1"; }
field() { orlop source ls --format json 2>/dev/null | jq -r --arg app "$1" ".[] | select(.app == \$app) | $2"; }
runs_commit() { eventually "^current $commit" field "$1" '.state + " " + .deployed.id'; }
enable() { orlop preview enable "$1" --domain preview.test --pull-requests "${@:2}"; }
value() { orlop -p "$1" exec -T web sh -c "echo \"[\$$2]\"" </dev/null; }
read_webhook() {
    expect_code 0 orlop source webhook "$1"
    hook=$(awk '/^URL:/ {print $2}' <<<"$out") secret=$(awk '/^Secret:/ {print $2}' <<<"$out")
}
# finish APP [OPTION...]
finish() {
    expect_code 0 orlop source rm "$@"
    has_previews "$1" ''
    expect_code 0 orlop -p "$1" down -v
    expect_absent "leftovers" "$1" eval 'orlop app ls; orlop source ls; orlop volume ls; orlop route ls'
}

# --- Gitea ---

page() { curl -sS -m 60 -H "Host: $1" "http://127.0.0.1/$2"; }
status_of() { gitea_api GET "repos/team/shop/commits/$commit/status" | jq -r '.statuses[]? | .context + " " + .status + " " + .target_url'; }
open_pull() { gitea_api POST repos/team/shop/pulls "{\"base\": \"main\", \"head\": \"$1\", \"title\": \"$2\"}" >/dev/null; }
# change BRANCH TEXT
change() { git checkout -q -B "$1" && echo "$2" >version && push "$2"; }

# The source polls once an hour, so only webhooks cause its changes.
case_gitea() {
    expect_code 0 orlop route set --node "$(orlop node ls -q)"
    repository shop
    cp /bin/busybox . && printf 'FROM scratch\nCOPY busybox version /\n' >Dockerfile
    cat >compose.yaml <<'YAML'
services:
  web:
    build: .
    command: [/busybox, httpd, -f, -p, "80", -h, /]
    stop_signal: SIGKILL
    volumes: ["data:/data"]
    x-orlop: {route: {host: shop.test, port: 80, tls: false}}
    deploy: {update_config: {monitor: 1ms}}
volumes: {data: {}}
YAML
    change main one
    local add=(orlop source add shop "$url" --token "$test_dir/token" --every 1h --allow-build) hook secret
    expect_code 0 "${add[@]}"
    expect_code 0 orlop source sync --wait shop
    expect_output 1 "needs a token; repeat" enable shop
    expect_code 0 "${add[@]}" --replace --status gitea --status-token "$test_dir/token"
    expect_code 0 enable shop
    expect_code 0 orlop exec shop-web-1 /busybox sh -c 'echo original >/data/rows'
    read_webhook shop
    gitea_api POST repos/team/shop/hooks "$(jq -n --arg url "$hook" --arg secret "$secret" \
        '{type: "gitea", active: true, events: ["push", "pull_request"], config: {url: $url, secret: $secret, content_type: "json"}}')" >/dev/null

    echo "== a fork (1), a push for review without a branch (2), and a branch (3)"
    gitea_api POST orgs '{"username": "others"}' >/dev/null
    gitea_api POST repos/team/shop/forks '{"organization": "others"}' >/dev/null
    git checkout -q -b foreign && echo foreign >version && git commit -qam foreign
    git push -q "$(git remote get-url origin | sed 's|/team/|/others/|')" foreign 2>/dev/null || fail "push to the fork"
    open_pull others:foreign "From a fork"
    git push -q origin HEAD:refs/for/main/topic 2>/dev/null || fail "push for review"
    change cart two && open_pull cart "New cart"
    expect "the open pull requests" 3 "$(gitea_api GET repos/team/shop/pulls | jq length)"
    eventually '^orlop/shop-pr-3 success http://shop-pr-3.preview.test$' status_of
    expect "the preview's code and data" "two original" "$(page shop-pr-3.preview.test version) $(page shop-pr-3.preview.test data/rows)"
    expect "the previews" '[pr-3]' "$(previews shop)"
    expect_output 0 "New cart" orlop preview ls
    expect "builds as root, and without" "false true" "$(field shop-pr-3 '"\(.settings.allow_build == true) \(.settings.build != null)"')"

    echo "== a push keeps the preview's data"
    expect_code 0 orlop exec shop-pr-3-web-1 /busybox sh -c 'echo preview >/data/rows'
    change cart three
    eventually '^orlop/shop-pr-3 success' status_of
    expect "after the push" "three preview" "$(page shop-pr-3.preview.test version) $(page shop-pr-3.preview.test data/rows)"
    expect "the original" "one original" "$(page shop.test version) $(page shop.test data/rows)"

    echo "== a rejected commit raises no problem"
    echo 'services: [' >compose.yaml && push invalid
    eventually '^orlop/shop-pr-3 failure' status_of
    expect_absent "problems" '^source' eval "orlop status --format json | jq -r '.problems[]?.code'"

    echo "== the ref outlives the closed request"
    gitea_api PATCH repos/team/shop/pulls/3 '{"state": "closed"}' >/dev/null
    has_previews shop ''
    expect_output 0 refs/pull/3/head git ls-remote origin
    expect_absent "leftovers" pr-3 eval 'orlop app ls; orlop source ls; orlop volume ls; orlop route ls; orlop image ls; orlop env ls'
    finish shop
}

# --- the mock ---

compose() {
    echo "services: {web: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}, $1}}" >compose.yaml
}
# add APP PROVIDER [OPTION...]
add() { orlop source add "$1" "$url" --every 1h --status "$2" --status-token "$forge/token" "${@:3}"; }
deploy() { forge_push refs/heads/main && expect_code 3 add "$@" && expect_code 0 orlop source sync "$1" --approve "$commit" --wait; }
start() { forge_repository "$1" && compose '' && deploy "$@"; }
# open_pulls NUMBER...
open_pulls() {
    local n
    for n; do forge_push "refs/pull/$n/head" && forge_pull "$n" "open branch Change $n"; done
}
sync_source() { expect_code 0 orlop source sync "$1"; }
requests() { cat "$forge/requests"; }

case_bots_get_previews_only_on_request() {
    start bots github
    open_pulls 1 2 && forge_pull 2 "open bot Update a dependency"
    expect_code 0 enable bots
    has_previews bots pr-1
    expect_code 0 enable bots --bots
    sync_source bots
    has_previews bots 'pr-1 pr-2'
    finish bots --allow data-loss
}

case_failed_listing_removes_nothing() {
    start hub github
    open_pulls 1 2 3
    forge_pull 4 "open fork Foreign" && forge_pull 5 "open deleted-fork Foreign"
    expect_code 0 enable hub
    has_previews hub 'pr-1 pr-2 pr-3'
    eventually "^201 /api/v3/repos/team/hub/statuses/$commit orlop/hub-pr-3 success" requests

    local fault
    for fault in '500:HTTP 500' 'text:not JSON' '404:may read pull requests' 'object:not that of github' '429:HTTP 429' \
        'incomplete:not that of github' 'endless:more than 200 pages'; do
        echo "${fault%%:*}" >"$forge/fault" && forge_pull 1 "closed branch Change 1"
        sync_source hub
        eventually "cannot list the pull requests: .*${fault#*:}" orlop preview ls
        expect "after the fault $fault" '[pr-1 pr-2 pr-3]' "$(previews hub)"
    done
    rm "$forge/fault" && sync_source hub
    has_previews hub 'pr-2 pr-3'
    expect_absent "errors" warning eval 'orlop preview ls 2>&1'

    echo "== closing 2 during the listing moves 3 to the page that was read"
    forge_pull 1 "open fork Foreign" && echo 2 >"$forge/shift" && sync_source hub
    eventually '^200 /api/v3/repos/team/hub/pulls/3$' requests
    local web
    web=$(orlop inspect hub-pr-3-web-1 --format '{{.Id}}')
    sync_source hub
    has_previews hub pr-3
    expect "the container" "$web" "$(orlop inspect hub-pr-3-web-1 --format '{{.Id}}')"

    echo "== a deleted pull request"
    rm "$forge/pulls/3" && sync_source hub
    has_previews hub ''
    finish hub
}

case_limit_and_simultaneous_webhooks() {
    start full github
    expect_code 0 enable full --max 1
    open_pulls 1
    local hook secret pids=()
    read_webhook full
    notify() { curl -sSf -o /dev/null -H "X-Gitlab-Token: $secret" -d '{}' "$hook"; }
    for _ in 1 2 3 4 5; do
        notify &
        pids+=($!)
    done
    wait "${pids[@]}" || fail "a webhook"
    runs_commit full-pr-1
    expect "the previews" '[pr-1]' "$(previews full)"

    open_pulls 2 && compose 'environment: {VERSION: two}' && open_pulls 1 && forge_pull 1 "open branch Renamed" && notify
    eventually "1 open pull request has no preview, because the limit is 1" orlop preview ls
    eventually Renamed orlop preview ls
    runs_commit full-pr-1
    forge_pull 1 "closed branch Renamed" && notify
    has_previews full pr-2

    echo "== removing the source would delete the preview"
    expect_output 1 "data-loss: preview full-pr-2 .* is deleted with its volumes" orlop source rm full
    expect_match "the remedy" "add --allow data-loss:full$" "$out"
    expect "the source and the preview" "full [pr-2]" "$(field full .app) $(previews full)"
    finish full --allow data-loss:full
}

case_gitlab_and_changes_of_the_source() {
    start lab gitlab
    forge_push refs/merge-requests/1/head && forge_pull 1 "open branch Change" && forge_pull 2 "open fork Foreign" && forge_pull 3 "open bot Update"
    # GitLab refuses to repeat this status, as after a change of leader.
    curl -sSf -o /dev/null -H "Authorization: Bearer mock-token" -d '{"name": "orlop/lab-pr-1", "state": "running"}' \
        "$forge_url/api/v4/projects/team%2Flab/statuses/$commit" || fail "the first status"
    expect_code 0 enable lab
    eventually "^201 /api/v4/projects/team%2Flab/statuses/$commit orlop/lab-pr-1 success" requests
    expect "the previews" '[pr-1]' "$(previews lab)"

    local refusal="is a preview; only the source of lab"
    expect_output 7 "$refusal" add lab-pr-1 gitlab --replace
    expect_output 7 "$refusal" orlop source rm lab-pr-1
    expect_output 7 "$refusal" orlop promote lab lab-pr-1
    expect_code 0 add lab gitlab --replace --every 2h
    expect "the interval" 7200 "$(field lab-pr-1 .settings.every_seconds)"
    expect_code 0 orlop source pause lab
    expect "paused" paused "$(field lab-pr-1 .state)"
    expect_output 0 "source of lab is paused" orlop preview ls
    expect_code 0 orlop source resume lab
    runs_commit lab-pr-1

    echo "== a removed preview of an open request is created again"
    local created
    created=$(field lab-pr-1 .created_unix_ms)
    expect_code 0 orlop -p lab preview rm pr-1
    runs_commit lab-pr-1
    [ "$(field lab-pr-1 .created_unix_ms)" != "$created" ] || fail "the preview is the same"

    echo "== the setting is turned off"
    expect_code 0 orlop preview enable lab --domain preview.test
    has_previews lab ''
    expect_code 0 enable lab
    runs_commit lab-pr-1

    echo "== in another repository, 1 is from a fork"
    forge_repository other && compose '' && forge_push refs/heads/main refs/merge-requests/1/head && echo 500 >"$forge/fault"
    forge_pull 1 "open fork Foreign"
    expect_output 1 "data-loss: preview lab-pr-1 " add lab gitlab --replace
    expect_code 0 add lab gitlab --replace --allow data-loss:lab
    expect_empty "the preview's source" field lab-pr-1 .app
    has_previews lab ''
    finish lab
    expect_output 5 "no such app|need a source" enable lab
}

case_previews_have_their_own_key() {
    local key previews_key
    key=$(orlop source key vault) && previews_key=$(orlop source key --previews vault) || fail "source key"
    [ "$key" != "$previews_key" ] || fail "the previews have the original's key"
    encrypt() { echo "$3" >"$1" && sops encrypt --age "$2" --in-place "$1" || fail "sops"; }
    forge_repository vault
    # shellcheck disable=SC2016 # for Compose
    compose 'env_file: [.env, secrets.env, {path: optional.env, required: false}], environment: {COPY: "${TOKEN}"}'
    encrypt .env "$key" TOKEN=production && encrypt secrets.env "$key" PASSWORD=production && encrypt optional.env "$key" EXTRA=production
    deploy vault github
    expect_code 0 enable vault
    open_pulls 1 && sync_source vault
    eventually '^rejected .*TOKEN is not set.*orlop -p vault env set --previews' field vault-pr-1 '.state + " " + .detail'
    expect_code 0 orlop -p vault env set --previews TOKEN=preview
    expect_output 3 "secrets.env .*source key --previews vault" orlop source sync --redeploy vault-pr-1

    encrypt secrets.env "$previews_key" PASSWORD=encrypted && open_pulls 1
    expect_code 0 orlop source sync --wait vault-pr-1
    expect "the values" "[preview] [preview] [encrypted] []" "$(for name in TOKEN COPY PASSWORD EXTRA; do value vault-pr-1 $name; done | xargs)"

    git checkout -q HEAD~ secrets.env && open_pulls 1
    expect_code 0 orlop -p vault env set --previews --path secrets.env <<<PASSWORD=stored
    expect_code 0 orlop source sync --wait vault-pr-1
    expect "a stored file" "[stored]" "$(value vault-pr-1 PASSWORD)"
    expect "the original" "[production]" "$(value vault PASSWORD)"

    expect_output 7 "previews share one key" orlop source key --rotate vault-pr-1
    expect_code 0 orlop source key --previews --rotate vault
    expect "the original's key" "$key" "$(orlop source key vault 2>/dev/null)"
    finish vault --allow data-loss:vault
}

run_cases "$@"
