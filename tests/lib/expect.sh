# Sourced by shell tests: assertions, waiting, and named cases.
# shellcheck shell=bash
fail() {
    echo "FAILED: $*"
    exit 1
}
# skip_case TEXT: a section of the test does not run here. tests/skips must list it.
skip_case() { echo "SKIP: $*"; }
# nap SECONDS: cheaper than executing sleep. In a subshell, because an exit trap that interrupts `read -t` in bash 5.2 is abandoned
# when the timeout expires. Not on `<(:)`: bash may miss the end of that process, and then wait for ever for a child with its pid.
nap() ({ read -r _ && read -rt "$1" _ <>/proc/self/fd/0; } <<<"" || true)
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
expect_match() {
    local -
    set +o pipefail # grep exits at the first match, and printf then fails on a long text
    printf '%s' "$3" | grep -Eq -- "$2" || fail "$1: expected something like '$2', got '$3'"
}
# expect_code CODE COMMAND...: also keeps stdout and stderr in $out
expect_code() {
    local want=$1 code=0
    shift
    out=$("$@" 2>&1) || code=$?
    [ "$code" = "$want" ] || fail "$*: expected exit code $want, got $code: $out"
}
# expect_output CODE PATTERN COMMAND...: the exit code, and a line of stdout or stderr
expect_output() {
    expect_code "$1" "${@:3}"
    expect_match "${*:3}" "$2" "$out"
}
# expect_empty NAME COMMAND...: the command succeeds, in every stage of its pipelines, and prints nothing on stdout.
# A grep without a match counts as a success.
expect_empty() {
    local output
    output=$(
        set -o pipefail
        # shellcheck disable=SC2317 # called by the command
        grep() { command grep "$@" || [ $? = 1 ]; }
        "${@:2}"
    ) || fail "$1: exit code $? from ${*:2}: $output"
    expect "$1" "" "$output"
}
# prints_nothing COMMAND...: the same as a condition, for wait_until
prints_nothing() (expect_empty "$1" "$@")
# expect_no_connection COMMAND...: it ends in busybox's `nc -w SECONDS ADDRESS PORT`, which runs and cannot connect
expect_no_connection() { expect_output 1 "^nc: (can't connect to remote host|timed out)" "$@" </dev/null; }
# files_containing TEXT DIRECTORY...: unlike grep -r, it does not fail on a file that a daemon deletes meanwhile
files_containing() {
    local errors
    [ -n "$1" ] && ls -d "${@:2}" >/dev/null || return
    { errors=$(LC_ALL=C command grep -rlF -D skip -- "$@" 2>&1 >&3); } 3>&1
    [ -z "$errors" ] || ! command grep -v ': No such file or directory$' <<<"$errors" >&2
}
# existing PATH...: prints those that exist
existing() {
    local path
    for path; do [ ! -e "$path" ] || echo "$path"; done
}
# expect_absent NAME PATTERN COMMAND...: the command succeeds, and no line of its stdout matches
expect_absent() {
    local output
    output=$("${@:3}") || fail "$1: exit code $? from ${*:3}: $output"
    expect_empty "$1" grep -aE -- "$2" <<<"$output"
}
# output_matches PATTERN COMMAND...: a condition on stdout and stderr, whatever the exit code
output_matches() { grep -Eq -- "$1" <<<"$("${@:2}" 2>&1)"; }
# eventually PATTERN COMMAND...: repeats the command until its output matches
eventually() { wait_until 120 output_matches "$@" || fail "${*:2}: expected '$1', got '$("${@:2}" 2>&1)'"; }

# run_cases [NAME...]: runs the functions case_NAME, by default all in the order of their definition, and fails if any fails.
# Each runs in a subshell, so that a failure does not hide the later cases. Only an assertion fails a case, not its last command.
# Of the variables that a case sets, only those named in case_variables outlive it.
case_variables=()
run_cases() {
    local case_name case_names=("$@") all_cases failed_cases=() case_state case_start
    mapfile -t all_cases < <(
        shopt -s extdebug
        for case_name in $(compgen -A function case_); do declare -F "$case_name"; done | sort -nk 2 | sed 's/^case_//; s/ .*//'
    )
    [ $# != 0 ] || case_names=("${all_cases[@]}")
    [ ${#case_names[@]} != 0 ] || fail "the script defines no case"
    for case_name in "${case_names[@]}"; do declare -F "case_$case_name" >/dev/null || fail "there is no case $case_name; choose from: ${all_cases[*]}"; done
    case_state=$(mktemp -p "${test_dir:-/tmp}" .case-XXXXXX)
    for case_name in "${case_names[@]}"; do
        case_start=$SECONDS
        if (
            trap save_case_variables EXIT
            "case_$case_name"
            save_case_variables # the case may have replaced the trap
            exit 0
        ); then
            echo "ok: $case_name ($((SECONDS - case_start)) s)"
        else
            echo "FAILED: case $case_name"
            failed_cases+=("$case_name")
        fi
        # shellcheck source=/dev/null
        . "$case_state"
    done
    rm -f "$case_state"
    [ ${#failed_cases[@]} = 0 ] || fail "${#failed_cases[@]} of ${#case_names[@]} cases: ${failed_cases[*]}"
}
save_case_variables() { declare -p case_variables "${case_variables[@]}" 2>/dev/null | sed 's/^declare /declare -g /' >"$case_state"; }
