#!/bin/bash
# protobuf.sh accepts additions to the schemas, and reports each kind of incompatible change.
set -u
# shellcheck source=tests/lib/expect.sh
. tests/lib/expect.sh
test_dir=$(mktemp -d)
trap 'rm -rf "$test_dir"' EXIT

# check_edited FILE SED-SCRIPT
check_edited() {
    cp proto/schema/*.proto "$test_dir" && sed -Ei "$2" "$test_dir/$1" || return 2
    ! cmp -s "proto/schema/$1" "$test_dir/$1" || { echo "the edit changes nothing"; return 2; }
    tests/check/protobuf.sh "$test_dir"
}

case_new_field() {
    expect_code 0 check_edited bus.proto 's/^message Envelope \{/& string added = 9999;/'
}
case_changed_fields() {
    expect_code 1 check_edited build.proto '/^message BuildEntry /,/^}/ {s/name = 1/path = 1/; s/uint32 mode/string mode/; /hash = 3/d}'
    expect_match "a name" 'changed name from "name" to "path"' "$out"
    expect_match "a type" '"mode" .* changed type' "$out"
    expect_match "a deletion" '"hash" .* was deleted' "$out"
}
case_changed_method_number() {
    expect_output 1 '"Method" was deleted' check_edited bus.proto 's/ APP_APPLY = [0-9]+/ APP_APPLY = 9999/'
    for release in 0.1.0 0.2.0 0.3.0 0.4.0 0.5.0; do expect_match "each release" "incompatible with release $release" "$out"; done
}
run_cases "$@"
