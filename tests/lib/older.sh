# Sourced by the tests and benchmarks that run an earlier release. By default that is the last one in `releases`.
#
#   ORLOP_OLDER_VERSION   another version of that file
#   ORLOP_OLDER           a build directory of that version, instead of building it from the Git history
# shellcheck shell=bash
older_lib=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
older_version=${ORLOP_OLDER_VERSION:-$(awk 'END {print $1}' "$older_lib/releases")}

# build_older [OPTION of release_build...]: sets ORLOP_OLDER to a build of $older_version
build_older() {
    local commit
    [ -z "${ORLOP_OLDER-}" ] || return 0
    commit=$(awk -v version="$older_version" '$1 == version {print $2}' "$older_lib/releases")
    [ -n "$commit" ] || { echo "FAILED: tests/lib/releases has no version $older_version"; exit 1; }
    git -C "$older_lib" cat-file -e "$commit" 2>/dev/null || { echo "SKIP: this checkout has no Git history"; exit 77; }
    ORLOP_OLDER=$("$older_lib/release_build" "$commit" "$@") || exit 1
    export ORLOP_OLDER
}
