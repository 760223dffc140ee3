#!/bin/bash
# The build cache does not return a step that was built with another value of an argument.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
command -v buildah >/dev/null || { echo "SKIP: buildah is not installed"; exit 77; }
node_start
mkdir "$test_dir/context" && cd "$test_dir/context" && touch file || exit 1

# build STEPS [OPTION...]
build() { expect_code 0 orlop build --network none -t built -f - "${@:2}" . < <(printf 'FROM scratch\nCOPY file /\n%b\n' "$1"); }
inspect() { orlop image inspect -f "{{json $1}}" built; }
# expect_rebuilt STEPS FIELD
expect_rebuilt() {
    local first
    build "ARG V\n$1" --build-arg V=1
    first=$(inspect "$2")
    build "ARG V\n$1" --build-arg V=2
    [ "$first" != "$(inspect "$2")" ] || fail "$1: $2 is still $first"
}

case_environment() {
    expect_rebuilt 'ENV PATH="/a b"\nENV VERSION=$V' .Config.Env
    expect "the environment" '["PATH=/a b","VERSION=2"]' "$(inspect .Config.Env | jq -c sort)"
}
case_derived_argument() { expect_rebuilt 'ARG W=$PATH$V\nWORKDIR ${W}' .Config.WorkingDir; }
case_copy() { expect_rebuilt 'COPY file /$V/' .RootFS.Layers; }
case_default() {
    local id
    build 'ARG V=1 OTHER=1\nLABEL v=$V'
    build 'ARG V=2 OTHER=1\nLABEL v=$V'
    expect "the label" '"2"' "$(inspect .Config.Labels.v)"
    expect_match "the default path" '^\["PATH=/usr/local/sbin:[a-z/:]*"\]$' "$(inspect .Config.Env)"
    id=$(inspect .Id)
    build 'ARG V=2 OTHER=1\nLABEL v=$V' --build-arg OTHER=2
    expect "the cached image" "$id" "$(inspect .Id)"
}
case_source_date_from_environment() {
    SOURCE_DATE_EPOCH=1000000000 build 'LABEL a=b'
    expect_match "the date" '^"2001-09-09T' "$(inspect .Created)"
    SOURCE_DATE_EPOCH=1000000000 build 'LABEL a=b' --build-arg SOURCE_DATE_EPOCH=1500000000
    expect_match "the date of the argument" '^"2017-07-14T' "$(inspect .Created)"
}
run_cases "$@"
