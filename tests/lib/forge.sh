# Sourced after node.sh or cluster.sh: a mock of GitHub and GitLab (integration/git/forge.py), with its files in $forge.
#
#   forge_start ADDRESS
#   forge_repository NAME       creates a repository without pull requests and a clone of it, changes into that, and sets $url
#   forge_push REF...           commits everything and pushes it to each REF; sets $commit
#   forge_pull NUMBER TEXT      sets the state of a pull request
# The test's test_cleanup must call forge_stop.
# shellcheck shell=bash disable=SC2154,SC2034 # variables are shared with the test
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
export GIT_CONFIG_GLOBAL=/dev/null GIT_AUTHOR_NAME=Author GIT_AUTHOR_EMAIL=author@example.org \
    GIT_COMMITTER_NAME=Committer GIT_COMMITTER_EMAIL=committer@example.org

forge_start() {
    forge=$test_dir/forge forge_url=http://$1:3001
    mkdir -p "$forge/pulls" && echo mock-token >"$forge/token"
    "$test_root/tests/integration/git/forge.py" "$1" 3001 "$forge" 2>"$forge/log" &
    forge_pid=$!
    wait_until 60 curl -so /dev/null "$forge_url/api/" || fail "the mock does not start: $(cat "$forge/log")"
}
forge_stop() { [ -z "${forge_pid-}" ] || { kill "$forge_pid" && wait "$forge_pid"; } 2>/dev/null; }

forge_repository() {
    rm -f "$forge"/pulls/* "$forge/fault" && : >"$forge/requests"
    url=$forge_url/team/$1.git
    git init -q --bare -b main "$forge/git/team/$1.git" && git init -q -b main "$test_dir/$1" && cd "$test_dir/$1" || fail "git init"
    git remote add origin "$forge/git/team/$1.git"
}

forge_push() {
    git add -A && git commit -q --allow-empty -m "for $1" && git push -q --force origin "${@/#/HEAD:}" || fail "git push"
    commit=$(git rev-parse HEAD)
}

forge_pull() { echo "$2" >"$forge/new" && mv "$forge/new" "$forge/pulls/$1"; }
