#!/bin/bash
# Which files `changed` selects for the slow checks.
set -u
# shellcheck source=tests/lib/expect.sh
. tests/lib/expect.sh
changed=$PWD/tests/check/changed
test_dir=$(mktemp -d)
trap 'rm -rf "$test_dir"' EXIT
unset ORLOP_FULL
export LC_ALL=C GIT_CONFIG_GLOBAL=/dev/null
all="a.c a.h b.c inner.sh outer.sh script"

commit() { git add . && git -c user.name=test -c user.email=test@example.com commit -qm test; }
new_repository() {
    cd "$(mktemp -d -p "$test_dir")" || exit
    mkdir -p tests/check src
    touch settings src/{a.c,a.h,b.c,inner.sh}
    echo '. src/inner.sh' >src/outer.sh
    echo '. "$(dirname "$0")/outer.sh"' >src/script
    git init -q && commit && git rev-parse HEAD >tests/check/baseline || fail "no repository"
}
expect_selected() {
    expect_code 0 "$changed" settings < <(printf '%s\n' src/*)
    expect "selected files" "$1" "$(xargs <<<"${out//src\//}")"
}

case_unchanged() { new_repository; expect_selected ""; }
case_committed_modified_and_untracked() {
    new_repository
    echo >src/a.c && commit && echo >src/b.c && touch src/é.c
    expect_selected "a.c b.c é.c"
}
case_header() { new_repository; echo >src/a.h; expect_selected "a.c a.h"; }
case_library() { new_repository; echo >src/inner.sh; expect_selected "inner.sh outer.sh script"; }
case_renamed_library() { new_repository; git mv src/outer.sh src/new.sh; expect_selected "new.sh script"; }
case_settings() { new_repository; echo >settings; expect_selected "$all"; }
case_full() { new_repository; ORLOP_FULL=1 expect_selected "$all"; }
case_unknown_commit() { new_repository; echo 12345678 >tests/check/baseline; expect_selected "$all"; }
case_no_git() { new_repository; rm -rf .git; expect_selected "$all"; }
run_cases "$@"
