#!/bin/sh
# tests/release/client_runs.sh CLIENT: the commands of a client-only program that need no node. The release workflow runs this on
# macOS, so it uses only POSIX tools. tests/full/client_only.sh runs it on Linux.
set -eu
client=$(cd "$(dirname "$1")" && pwd)/${1##*/}
work=$(mktemp -d /tmp/orlop-client-XXXXXX) # TMPDIR on macOS is too long for a socket's path
trap 'rm -rf "$work"' EXIT
cd "$work"
export HOME="$work" XDG_CONFIG_HOME="$work/config" ORLOP_RUN_DIR="$work/run" ORLOP_STATE_DIR="$work/state"

check() { # EXIT-CODE PATTERN ARGUMENT...
    expected=$1 pattern=$2 code=0
    shift 2
    "$client" "$@" >output 2>&1 </dev/null || code=$?
    [ $code = "$expected" ] && grep -Eq -- "$pattern" output && return
    echo "FAIL: orlop $*: expected exit code $expected and /$pattern/, got $code and:"
    cat output
    exit 1
}

echo TAG=1.27 >.env
# shellcheck disable=SC2016 # for Compose
echo '{name: app, services: {web: {image: "nginx:${TAG}", ports: ["8080:80"]}}}' >compose.yaml
echo 'services: {web: {image: nginx, unknown_key: 1}}' >invalid.yaml
check 0 '[0-9]+\.[0-9]+\.[0-9]+' --version
check 0 ^usage: --help
check 0 glibc help install
check 0 'image: "nginx:1.27"' config
check 0 '"nginx:1.27"' config --format json
check 3 unknown_key -f invalid.yaml config
check 0 default context ls
check 4 'orlop node add' app ls
check 1 'client-only build' dev
echo "the client runs on $(uname -sm)"
