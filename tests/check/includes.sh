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
# An app's identity and its summary flags are no part of a service's definition.
harmless='revision|has_\w+|scales|takes_snapshots|app->(name|tenant|verification|ports_at_run|remove_ended)'
candidate="(\b(a|app|other|owner)|\))->spec\b(?!->($harmless)\b)|state_newest_spec|update_target\("
candidate_readers() {
    grep -rlP --include='*.[ch]' "$candidate" scheduler | cut -d/ -f2-
    grep -rl ORLOP__METHOD__APP_SPEC cli | xargs grep -L 'as_accepted = true'
}
if ! diff <(grep -v '^#' tests/check/candidate-readers | xargs -n1 | sort) <(candidate_readers | sort); then
    echo "  ^ >: reads a candidate instead of the accepted release; <: no longer does. See tests/check/candidate-readers"
    bad=1
fi
tests/check/circles agent cli proto runtime scheduler || bad=1
exit $bad
