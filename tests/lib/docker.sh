# Sourced after node.sh by the tests of Docker's API: its clients speak to this test's node and to no other.
# `docker` and `docker compose` are Debian 13's where tests/clients/install has fetched them, else the machine's.
# shellcheck shell=bash
export DOCKER_HOST=unix://$ORLOP_RUN_DIR/docker.sock DOCKER_CONFIG=$test_dir/docker
unset DOCKER_CONTEXT DOCKER_TLS_VERIFY DOCKER_CERT_PATH
unpacked=$test_root/build/docker/usr
PATH=$ORLOP_BUILD/cli:$unpacked/bin:$PATH
if [ -d "$unpacked" ]; then
    mkdir -p "$DOCKER_CONFIG" && ln -s "$unpacked/libexec/docker/cli-plugins" "$DOCKER_CONFIG/"
fi
# unfetched: the test cannot do without what tests/clients/install fetches. With CI=true nobody reads that it was skipped.
unfetched() {
    [ "${CI-}" != true ] || fail "tests/clients/install has not fetched its clients"
    echo "SKIP: needs what tests/clients/install fetches"
    exit 77
}
[ -d "$unpacked" ] || [ "${CI-}" != true ] || unfetched # other tests would leave parts out
ask() { curl -sS --unix-socket "$ORLOP_RUN_DIR/docker.sock" "$@"; }
quiet() { "$@" >"$test_dir/out" 2>&1 || fail "$*: $(tail -n 40 "$test_dir/out")"; }
