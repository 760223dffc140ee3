#!/bin/bash
# The assertions of tests/lib/expect.sh fail when they should, and scripts do not bypass expect_empty.
set -u
# shellcheck source=tests/lib/expect.sh
. "$(dirname "$0")/../lib/expect.sh"

# script TEXT [ARGUMENT...]: in a shell that has none of this file's cases
script() { bash -uc ". tests/lib/expect.sh; $1" script "${@:2}"; }

case_empty_output() {
    expect_code 0 expect_empty name true
    expect_code 0 expect_empty name eval 'echo a | grep b'
    expect_output 1 "expected '', got 'a'" expect_empty name echo a
    expect_output 1 "exit code 1 from false" expect_empty name false
    expect_output 1 "exit code 1" expect_empty name eval 'false | grep b'
    expect_output 1 "exit code" expect_empty name grep b /no/such/file
}
case_absent_line() {
    expect_code 0 expect_absent name b echo a
    expect_output 1 "got 'ab'" expect_absent name b echo ab
    expect_output 1 "exit code 1" expect_absent name b false
}
case_probes_that_cannot_run() {
    expect_code 0 prints_nothing true
    expect_code 1 prints_nothing false
    expect_code 0 expect_no_connection unshare --net busybox nc -w 1 127.0.0.1 80
    expect_code 1 expect_no_connection false
    expect_code 1 expect_no_connection unshare --net busybox nc -w 1
    expect_output 0 '^tests/lib/expect.sh$' files_containing "expect_empty()" tests/lib
    expect_empty "files" files_containing "no file has this" tests/lib
    expect_code 2 files_containing text tests/lib /no/such/directory
    expect "existing paths" tests "$(existing /no/such/file tests)"
}
case_code_and_output() {
    expect_output 1 "expected exit code 3, got 0" expect_output 3 a echo a
    expect_output 1 "something like 'b'" expect_output 0 b echo a
}
case_own_exit_trap_keeps_variables() {
    # shellcheck disable=SC2016 # for the script
    expect_output 0 "^sees 1$" script 'case_variables+=(kept)
        case_z() { trap true EXIT; kept=1; }
        case_a() { echo "sees ${kept-}"; }
        run_cases'
}
case_failure_does_not_hide_later_cases() {
    local cases='case_variables+=(kept)
        case_z() { kept=1 lost=2; fail broken; }
        case_a() { echo "sees ${kept-}${lost-}"; }
        run_cases "$@"'
    expect_output 1 "^FAILED: 1 of 2 cases: z$" script "$cases"
    expect_match "variables" "^sees 1$" "$out"
    expect_output 0 "^ok: a " script "$cases" a
    expect_output 1 "there is no case b" script "$cases" b
    expect_output 1 "defines no case" script run_cases
}
unchecked_assertions() { grep -rnIE "\\bexpect (\"[^\"]*\"|\\w+) (\"\"|'') (\"\\$\\(|\\\\\$)" tests --exclude-dir=corpus; }
case_scripts_use_expect_empty() {
    expect_empty "assertions that also pass if their command fails; use expect_empty or expect_absent" unchecked_assertions
}
run_cases "$@"
