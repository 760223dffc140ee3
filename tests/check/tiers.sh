#!/bin/bash
# tiers.sh BUILD: tests/tiers and tests/areas name only what exists, and the first tier has a test of every area.
set -u
# shellcheck source=tests/lib/expect.sh
. tests/lib/expect.sh
expect_code 0 ctest --test-dir "$1/tests" --show-only
existing=$(sed -n 's/^ *Test *#[0-9]*: //p' <<<"$out")
listed() { awk -v tier="^$1\$" '$1 ~ tier {print $4}' tests/tiers; }

case_syntax() { expect_empty "lines" grep -vE '^#|^[123] +[0-9]+ +[0-9]+ [-/_[:alnum:]]+$' tests/tiers; }
case_names() { expect_empty "tests that do not exist" grep -vxF "$existing" <<<"$(listed '[123]')"; }
case_areas() {
    local area first
    first=$(grep -vxF "$(listed '[23]')" <<<"$existing")
    for area in tests/integration/*/; do
        grep -q "^${area#tests/}" <<<"$first" || fail "the first tier has no test of $area"
    done
}
case_paths_of_areas() {
    local area paths path
    while read -r area paths; do
        [ "$area" = none ] || expect_output 0 "^(integration/)?$area/" listed 2
        for path in $paths; do [ -e "$path" ] || fail "tests/areas: $path does not exist"; done
    done < <(grep '^[a-z]' tests/areas)
}
case_old_releases_are_built_in_the_third_tier() {
    expect_code 0 grep -rl build_older tests/integration
    expect_empty "tests in other tiers" grep -vF "$(listed 3)" <<<"$out"
}
case_no_script_outside_an_area() { expect_empty "scripts that never run" find tests/integration -maxdepth 1 -name '*.sh'; }
run_cases
