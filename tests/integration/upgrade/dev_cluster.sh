#!/bin/bash
# A development cluster that the previous release started stays usable after the programs are upgraded: the new command powers
# a node off and on, and stops the cluster. ORLOP_OLDER: a build directory of that release.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/older.sh
. "$(dirname "$0")/../../lib/older.sh"
build_older
for i in 1 2 3; do LEFTOVERS_CGROUPS+=" $(ORLOP_RUN_DIR=$ORLOP_RUN_DIR/nodes/node$i node_cgroup)"; done
cd "$test_dir" || exit 1
older() { ORLOP_KEEPER=$ORLOP_OLDER/runtime/keeper/orlop-keeper "$ORLOP_OLDER/cli/orlop" "$@"; }

expect_code 0 older dev --nodes 3 --detach
expect_code 0 orlop dev --kill node3
eventually 'node3 .* down' orlop node ls
expect_code 0 orlop dev --revive node3
eventually 'node3 .* up' orlop node ls
expect_code 0 orlop dev --stop
