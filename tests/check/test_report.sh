#!/bin/bash
# tests/report counts skips of every kind in real ctest results, and fails on one that is not listed.
set -u
# shellcheck source=tests/lib/expect.sh
. tests/lib/expect.sh
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cc -x c -o "$dir/cases" - -lcmocka <<'C' || fail "cannot compile"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
static void first(void **state) { skip(); }
static void second(void **state) { skip(); }
int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(first), cmocka_unit_test(second)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
C
cat >"$dir/CTestTestfile.cmake" <<'CMAKE'
add_test(cmocka ./cases)
add_test(section sh -c "echo SKIP: no tool")
add_test(whole sh -c "exit 77")
set_tests_properties(whole PROPERTIES SKIP_RETURN_CODE 77)
CMAKE
ctest --test-dir "$dir" --output-junit "$dir/run.xml" >/dev/null
printf 'A reason.\n  cmocka: first\n  section: no tool\n' >"$dir/skips"
expect_code 1 tests/report "$dir/skips" 0 0 "$dir/run.xml"
expect "two skips are not listed" "1 passed, 2 failed, 2 skipped" "${out##*$'\n'}"
printf '  cmocka: second\n  whole\n' >>"$dir/skips"
expect_code 0 tests/report "$dir/skips" 0 0 "$dir/run.xml"
expect "all are listed" "1 passed, 0 failed, 4 skipped" "${out##*$'\n'}"
expect_match "the slowest tests" "[0-9] s  run section$" "$out"
expect_code 1 tests/report "$dir/skips" 0 0 "$dir/run.xml" "$dir/missing.xml"
expect_code 1 tests/report "$dir/skips" 0 1 "$dir/run.xml"
