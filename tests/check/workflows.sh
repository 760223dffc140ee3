#!/bin/bash
# tests/check/workflows.sh [FILE...]: actionlint on the GitHub Actions workflows.
set -u
actionlint=$("$(dirname "$0")/install" --path actionlint)
if [ ! -x "$actionlint" ]; then
    command -v micromamba >/dev/null || { echo "SKIP: actionlint needs micromamba"; exit 77; }
    echo "actionlint is not installed: run tests/check/install"
    exit 1
fi
[ $# != 0 ] || set -- .github/workflows/*.yml
exec "$actionlint" "$@"
