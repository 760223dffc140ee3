#!/bin/bash
# tiers.sh BUILD: tests/tiers names only tests that exist, and the first tier has a test of every area.
set -u
# shellcheck source=tests/lib/expect.sh
. tests/lib/expect.sh
expect_code 0 ctest --test-dir "$1/tests" --show-only
existing=$(sed -n 's/^ *Test *#[0-9]*: //p' <<<"$out")
listed() { awk -v tier="^$1\$" '$1 ~ tier {print $3}' tests/tiers; }

case_syntax() { expect_empty "lines" grep -vE '^#|^[12] +[0-9]+ [-/_[:alnum:]]+$' tests/tiers; }
case_names() { expect_empty "tests that do not exist" grep -vxF "$existing" <<<"$(listed '[12]')"; }
case_areas() {
    local area first
    first=$(grep -vxF "$(listed 2)" <<<"$existing")
    for area in tests/integration/*/; do
        grep -q "^${area#tests/}" <<<"$first" || fail "the first tier has no test of $area"
    done
}
case_no_script_outside_an_area() { expect_empty "scripts that never run" find tests/integration -maxdepth 1 -name '*.sh'; }
run_cases
