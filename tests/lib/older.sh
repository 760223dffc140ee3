# Sourced by the tests and benchmarks that run the previous release. The file `releases` has its version and commit.
#
#   ORLOP_OLDER   a build directory of that release, instead of building it from the Git history
# shellcheck shell=bash
older_lib=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck disable=SC2034 # the tests use the version
read -r older_version older_commit <"$older_lib/releases"

# build_older [OPTION of release_build...]: sets ORLOP_OLDER to a build of $older_version
build_older() {
    [ -z "${ORLOP_OLDER-}" ] || return 0
    git -C "$older_lib" cat-file -e "$older_commit" 2>/dev/null || { echo "SKIP: this checkout has no Git history"; exit 77; }
    ORLOP_OLDER=$("$older_lib/release_build" "$older_commit" "$@") || exit 1
    export ORLOP_OLDER
}
