# Sourced after node.sh: the app "saved" of the fixtures in backups/. test_cleanup must unmount $project.
# shellcheck shell=bash disable=SC2154 # variables are shared with the test

# Backups contain the host path of the bind mount, so it is the same in every run. The mount is private to the test.
project=/var/opt
mkdir "$test_dir/project" && mount --bind "$test_dir/project" $project && cd $project || fail "cannot mount $project"

# Prints the container's directory in /proc, once it runs. The image has no shell.
container_process() {
    local pid
    pid=$(orlop task inspect saved-db-1 | jq -e 'first(.. | .pid? // empty)') &&
        [ "$(cat "/proc/$pid/comm")" = tiny ] && echo "/proc/$pid"
}

# shellcheck source=tests/integration/upgrade/stored/since.sh
. "$test_root/tests/integration/upgrade/stored/since.sh"
