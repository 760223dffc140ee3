#!/bin/bash
# The direction of dependencies (ARCHITECTURE.md), read off the #include lines.
set -u
bad=0
# forbid DIRECTORY PATTERN [EXEMPT]: no file in DIRECTORY, except those that match EXEMPT, includes a header that matches the
# Perl-style PATTERN.
forbid() {
    if grep -rnP --include='*.[ch]' "^#include \"($2)" "$1" | grep -vE "^$1/(${3:-:})"; then
        echo "  ^ $1 must not include $2"
        bad=1
    fi
}
# Each top-level directory includes only those before it, so they have no cycle. client.sh checks the portable client.
forbid proto '(runtime|scheduler|agent|cli)/'
forbid runtime '(scheduler|agent|cli)/'
forbid runtime/nft "[a-z]+/" # it has another licence
forbid scheduler '(agent|cli)/|runtime/(?!linux/)'
forbid agent '(scheduler|cli)/'
forbid cli '(scheduler|agent)/|runtime/(?!(confine|fs|linux)/)' libexec/
forbid proto/base 'proto/(?!(base|platform)/)|[a-z_]+\.pb-c'
forbid scheduler '(scheduler/)?features/' features/
forbid cli '(cli/)?commands/' 'commands/|libexec/|main.c|client_only.c'
for top in proto runtime scheduler agent cli; do forbid $top '\.\./'; done
if grep -rnE --include='*.[ch]' '^#include <nng/' . | grep -v '^./proto/bus/\|^./build'; then
    echo "  ^ only proto/bus knows nng"
    bad=1
fi
if grep -rnE --include='*.[ch]' '^#include <raft' . | grep -v '^./scheduler/raft/\|^./build'; then
    echo "  ^ only scheduler/raft knows raft"
    bad=1
fi
# Only the rollout knows the candidate release, and nothing depends on the code for old state versions.
forbid scheduler '.*candidate\.h' 'state/release/|state/apply/apply_(release|decision).c|plan/release.c|legacy/'
forbid scheduler 'scheduler/legacy/'
forbid scheduler/state '.*rules_update\.h' 'release/|apply/apply.c' # apply uses replica_rules.h, which knows the old state versions
tests/check/circles agent cli proto runtime scheduler || bad=1
exit $bad
