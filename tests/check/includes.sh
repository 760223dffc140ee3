#!/bin/bash
# The direction of dependencies (CONTRIBUTING.md), read off the #include lines.
set -u
bad=0
# forbid FOLDER PATTERN: no file of FOLDER includes a header whose path matches PATTERN
forbid() {
    if grep -rnE --include='*.[ch]' "^#include \"($2)" "$1" | grep -v '^cli/libexec/'; then
        echo "  ^ $1 must not include $2"
        bad=1
    fi
}
forbid proto/base '(agent|cli|runtime|scheduler)/|[a-z]+\.pb-c'
forbid proto '(agent|cli|scheduler|runtime/(container|keeper|image|net))/'
forbid runtime '(agent|cli|scheduler)/'
forbid scheduler '(agent|cli|runtime/(container|keeper|image|net))/'
forbid agent '(cli|scheduler)/'
forbid cli '(agent|scheduler|runtime/(container|keeper|image|net))/'
if grep -rnE --include='*.[ch]' '^#include <nng/' . | grep -v '^./proto/bus/\|^./build'; then
    echo "  ^ only proto/bus knows nng"
    bad=1
fi
if grep -rnE --include='*.[ch]' '^#include <raft' . | grep -v '^./scheduler/raft/\|^./build'; then
    echo "  ^ only scheduler/raft knows raft"
    bad=1
fi
tests/check/circles agent cli proto runtime scheduler || bad=1
exit $bad
