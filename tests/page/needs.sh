# Sourced by what checks the dashboard: $www is the built page, $tools what tests/page/install has fetched.
# shellcheck shell=bash
page_tests=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
www=${ORLOP_BUILD:-$page_tests/../../build/quick}/cli/dashboard/www
tools=$("$page_tests/install" --path)/node_modules
[ -f "$www/index.html" ] || { echo "FAILED: the build has left the dashboard out; build the target orlop_page to read why"; exit 1; }
[ -d "$tools" ] || { echo "FAILED: tests/page/install has not fetched the dashboard's tools"; exit 1; }
# in_browser SCRIPT ARGS...: after lib/node.sh. Nothing of the browser's lies outside the test's folder.
in_browser() {
    mkdir -p "$test_dir/home"
    env -u XDG_CACHE_HOME -u XDG_CONFIG_HOME HOME="$test_dir/home" TMPDIR="$test_dir/home" NODE_PATH="$tools" ORLOP_BUILD="$ORLOP_BUILD" \
        node "$page_tests/$1" "${@:2}"
}
