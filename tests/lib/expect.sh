# Sourced by shell tests: what they say when something is not as expected, and how they wait.
# shellcheck shell=bash
fail() {
    echo "FAILED: $*"
    exit 1
}
# skip_case TEXT: a section of the test does not run here. tests/skips must list it.
skip_case() { echo "SKIP: $*"; }
# nap SECONDS: on a pipe whose both ends are ours, without a process. Never `<(:)`: bash 5.2 may miss the end of so short a process
# substitution, and then waits for ever for the next child that gets its pid.
nap() { { read -r _ && read -rt "$1" _ <>/proc/self/fd/0; } <<<"" || true; }
# wait_until SECONDS COMMAND...: the deadline is only there so that a failure ends; nothing measures it. So it is two
# minutes at least: a busy machine may stand still for longer than an idle one needs. An emulated machine (tests/vm) has
# ORLOP_TEST_PATIENCE times that.
wait_until() {
    local deadline=$((SECONDS + ($1 < 120 ? 120 : $1) * ${ORLOP_TEST_PATIENCE:-1})) looks=0 pause=0.05
    shift
    until "$@" >/dev/null 2>&1; do
        [ $SECONDS -lt $deadline ] || return 1
        case $((++looks)) in # a look costs 10 ms of a processor and more, which others want
        3) pause=0.1 ;;
        8) pause=0.2 ;;
        25) pause=0.5 ;;
        esac
        nap $pause
    done
}
# patient COMPOSE-FILE: probes of an emulated machine take their time, and at their usual pace they would leave it little.
patient() {
    [ -z "${ORLOP_TEST_PATIENCE-}" ] || sed -i 's/timeout: 3s/timeout: 60s/; s/start_period: 10s/start_period: 600s/
        s/ interval: 5s/ interval: 25s/; s/start_interval: 500ms/start_interval: 2500ms/' "$1"
}
# expect NAME EXPECTED ACTUAL
expect() { [ "$2" = "$3" ] || fail "$1: expected '$2', got '$3'"; }
# expect_match NAME PATTERN ACTUAL (extended regular expression)
expect_match() { printf '%s' "$3" | grep -Eq -- "$2" || fail "$1: expected something like '$2', got '$3'"; }
# expect_code CODE COMMAND...: also keeps stdout and stderr in $out
expect_code() {
    local want=$1 code=0
    shift
    out=$("$@" 2>&1) || code=$?
    [ "$code" = "$want" ] || fail "$*: expected exit code $want, got $code: $out"
}
