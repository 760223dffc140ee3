#!/bin/bash
# What tests/select fits into its budget for a change, and what tests/lib/cpu_time counts.
set -u
# shellcheck source=tests/lib/expect.sh
. tests/lib/expect.sh
tree=$PWD test_dir=$(mktemp -d)
trap 'rm -rf "$test_dir"' EXIT
unset ORLOP_BASE
export GIT_CONFIG_GLOBAL=/dev/null GIT_{AUTHOR,COMMITTER}_{NAME=Test,EMAIL=test@example.org,DATE=2020-01-01T00:00:00Z}

commit() { git add -A && git commit -q --allow-empty -m change || fail "git commit"; }
change() { mkdir -p "$(dirname "$1")" && echo more >>"$1"; }
new_tree() {
    cd "$(mktemp -d -p "$test_dir")" && git init -q && mkdir -p tests/{check,fuzz} && cp "$tree/tests/select" tests || exit 1
    printf '%s\n' "2 1 10 "{integration/backup,sim}/{1..8} "1 1 1 sim/first" "3 1 1 sim/third" >tests/tiers
    printf '%s\n' "backup agent/backup manual" "none *.md tests/check" >tests/areas
    touch tests/fuzz/runs
    printf '#!/bin/sh\n' | tee tests/check/lint.sh >tests/check/tidy && chmod +x tests/check/{lint.sh,tidy}
    commit
    git rev-parse HEAD >tests/check/baseline
    commit
}
# expect_counts NAME BACKUP-TESTS SIM-TESTS: with a budget for ten tests
expect_counts() {
    expect_code 0 tests/select --budget 100
    expect "$1" "$2 $3" "$(grep -c '^test integration/backup/' <<<"$out") $(grep -c '^test sim/' <<<"$out")"
    expect "$1: the omitted tests" 6 "$(grep -c '^omit test ' <<<"$out")"
}

case_paths() {
    local row path backup sim
    for row in "notes.md 5 5" "manual/page.md 8 2" "agent/backup/ü.c 8 2" "tests/sim/a.c 2 8" "agent/backups.c 5 5"; do
        read -r path backup sim <<<"$row"
        new_tree
        change "$path"
        expect_counts "the new file $path" "$backup" "$sim"
        commit
        commit
        expect_counts "$path in an earlier commit" "$backup" "$sim"
    done
}
case_base() {
    new_tree
    change agent/backup/a.c && commit
    git clone -q . ../clone && cd ../clone || exit 1
    expect_counts "a fresh clone" 8 2
    change tests/sim/a.c && commit
    expect_counts "ahead of its origin" 2 8
    git checkout -qb topic && git push -qu origin topic && change notes.md || fail "cannot push"
    expect_counts "a pushed branch" 2 8
    git checkout -q origin/HEAD || fail "git checkout"
    ORLOP_BASE=topic expect_counts "a base that is ahead" 5 5
    ORLOP_BASE=--all expect_counts "an option as the base" 5 5
    ORLOP_BASE=HEAD expect_counts "a given base" 5 5
    ORLOP_BASE=unknown expect_counts "an unknown base" 5 5
    rm -rf .git
    expect_counts "without Git" 5 5
}
case_the_choice_is_repeatable() {
    new_tree
    expect "a second choice" "$(tests/select --budget 50)" "$(tests/select --budget 50)"
}
case_an_edited_test_comes_first() {
    new_tree
    change tests/integration/backup/5.sh
    expect_output 0 '^test integration/backup/5$' tests/select --budget 10
}
case_linters_have_a_limit() {
    new_tree
    touch {1..1000}.c
    echo 'ls *.c' >>tests/check/tidy
    expect_output 0 '^omit tidy ' tests/select
    expect_match "the choice" '^tidy ' "$out"
    expect "the tests" 16 "$(grep -c '^test ' <<<"$out")"
}
case_commits_select_every_test() {
    new_tree
    for _ in {1..200}; do
        change notes.md && commit
        tests/select --budget 100 2>/dev/null | grep ^test >>"$test_dir/selected"
        [ "$(sort -u "$test_dir/selected" | wc -l)" != 16 ] || return 0
    done
    fail "some tests never run"
}
case_cpu_time_counts_daemons() {
    local burn='import time
while time.process_time() < 0.3: pass'
    # shellcheck disable=SC2016 # for the inner shell
    expect_code 3 tests/lib/cpu_time "$test_dir/cpu" "a stage" sh -c 'pid=$(python3 -c "$0" & echo $!); tail -s 0.1 --pid $pid -f /dev/null; exit 3' "$burn"
    expect "a stage of at least 0.25 s" "a stage" "$(awk '$1 >= 0.25 {print $2, $3}' "$test_dir/cpu")"
}
run_cases "$@"
