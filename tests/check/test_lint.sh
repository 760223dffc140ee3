#!/bin/bash
# lint.sh fails on a mistake that only one of its tools finds, for each tool.
set -u
# shellcheck source=tests/lib/expect.sh
. tests/lib/expect.sh
test_dir=$(mktemp -d)
trap 'rm -rf "$test_dir"' EXIT

# lint_file NAME LINE...
lint_file() {
    printf '%s\n' "${@:2}" >"$test_dir/$1" && chmod +x "$test_dir/$1" && tests/check/lint.sh "$test_dir/$1"
}

case_shell() { expect_output 1 SC2164 lint_file script '#!/bin/sh' 'cd somewhere' 'ls'; }
case_javascript() { expect_output 1 noDebugger lint_file script.mjs 'debugger;'; }
case_lua() {
    expect_code 0 lint_file script.lua 'core.msleep(1)'
    expect_output 1 "undefined variable 'coer'" lint_file script.lua 'coer.msleep(1)'
}
case_python() { expect_output 1 "imported but unused" lint_file script.py 'import sys'; }
case_python_types() {
    expect_output 1 "Incompatible types" lint_file script '#!/usr/bin/python3' 'count: int = "one"' 'def untyped(x): return x'
    expect_match "strict mode" "missing a type annotation" "$out"
}
run_cases "$@"
