# Sourced after node.sh or cluster.sh: a real Gitea in the test's network namespace.
#
#   gitea_start ADDRESS     HTTP on port 3000 and SSH on 2222; an access token of the user "team" is in $test_dir/token
#   repository NAME         creates a private repository and a clone of it, changes into that, and sets $url
#   push MESSAGE            commits everything and pushes it; sets $commit
# The test's test_cleanup must call gitea_stop.
# shellcheck shell=bash disable=SC2154,SC2034 # variables are shared with the test
gitea=$("$test_root/tests/lib/conda_install" --path gitea)
[ -x "$gitea" ] || { echo "SKIP: needs tests/lib/conda_install gitea, which needs micromamba"; exit 77; }
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
export GIT_CONFIG_GLOBAL=/dev/null GIT_AUTHOR_NAME=Author GIT_AUTHOR_EMAIL=author@example.org \
    GIT_COMMITTER_NAME=Committer GIT_COMMITTER_EMAIL=committer@example.org

gitea_start() {
    local home=$test_dir/gitea
    gitea_address=$1 gitea_url=http://$1:3000
    mkdir -p "$home"
    cat >"$home/app.ini" <<INI
I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
RUN_USER = root
WORK_PATH = $home
[server]
HTTP_ADDR = $1
ROOT_URL = $gitea_url/
OFFLINE_MODE = true
START_SSH_SERVER = true
BUILTIN_SSH_SERVER_USER = git
SSH_LISTEN_HOST = $1
SSH_PORT = 2222
SSH_SERVER_HOST_KEYS = $home/host_key
[database]
DB_TYPE = sqlite3
; On a busy machine a write can hold the lock for longer than the default of 500 ms, and other requests then fail.
SQLITE_TIMEOUT = 120000
SQLITE_JOURNAL_MODE = WAL
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2_v1
[oauth2]
ENABLED = ${gitea_oauth:-false}
[webhook]
ALLOWED_HOST_LIST = loopback, 192.0.2.0/24
[cron.update_checker]
ENABLED = false
[indexer]
ISSUE_INDEXER_TYPE = db
INI
    [ -e "$home/host_key" ] || ssh-keygen -q -t ed25519 -N '' -f "$home/host_key"
    local run=(env -u GIT_CONFIG_GLOBAL "HOME=$home" USER=root "$gitea" --config "$home/app.ini")
    "${run[@]}" migrate >"$home/log" 2>&1 || fail "gitea migrate: $(tail -n 5 "$home/log")"
    "${run[@]}" admin user create --username team --email team@example.org --random-password \
        --must-change-password=false --access-token 2>&1 | grep -oE '[0-9a-f]{40}' >"$test_dir/token" || fail "Gitea has made no token"
    "${run[@]}" web >"$home/log" 2>&1 &
    gitea_pid=$!
    wait_until 120 curl -sf "$gitea_url/api/healthz" || fail "Gitea does not start: $(tail -n 5 "$home/log")"
}
gitea_stop() { [ -z "${gitea_pid-}" ] || { kill -KILL "$gitea_pid" && wait "$gitea_pid"; } 2>/dev/null; }

# gitea_api METHOD PATH [JSON]
gitea_api() {
    curl -sS --fail-with-body -X "$1" -H "Authorization: token $(<"$test_dir/token")" -H 'Content-Type: application/json' \
        ${3:+-d "$3"} "$gitea_url/api/v1/$2" || fail "Gitea: $1 $2"
}

repository() {
    gitea_api POST user/repos "{\"name\": \"$1\", \"private\": true, \"default_branch\": \"main\"}" >/dev/null
    url=$gitea_url/team/$1.git
    git init -q -b main "$test_dir/$1" && cd "$test_dir/$1" || fail "git init"
    git remote add origin "http://team:$(<"$test_dir/token")@${url#http://}"
}

push() {
    git add -A && git commit -q --allow-empty -m "$1" && git push -q --force origin HEAD 2>"$test_dir/push.log" ||
        fail "git push: $(cat "$test_dir/push.log")"
    commit=$(git rev-parse HEAD)
}

# add_approved APP: adds the current repository, whose app uses an imported image
add_approved() {
    expect_output 3 "--approve $commit" orlop source add "$1" "$url" --token "$test_dir/token" --every 1h
    expect_code 0 orlop source sync "$1" --approve "$commit"
}

# gitea_webhook REPOSITORY URL SECRET
gitea_webhook() {
    gitea_api POST "repos/team/$1/hooks" "$(jq -n --arg url "$2" --arg secret "$3" \
        '{type: "gitea", active: true, events: ["push"], config: {url: $url, secret: $secret, content_type: "json"}}')" >/dev/null
}

# variable CONTAINER NAME
variable() { orlop -p "${1%%-*}" exec "$1" env | sed -n "s/^$2=//p"; }
