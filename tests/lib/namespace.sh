# Sourced first by a script that starts servers or clients: re-executes it in new network and mount namespaces.
# With its own IPC and UTS namespaces too, a container that wrongly shares them cannot change the host's name or kernel parameters.
# NODE_INSIDE=1 is set inside. ORLOP_TEST_ID marks the test's processes, for watchdog.sh.
# shellcheck shell=bash
[ "$(id -u)" = 0 ] || { echo "SKIP: needs root"; exit 77; }
if [ "${NODE_INSIDE-}" != 1 ]; then
    unset {http,https,all,no}_proxy {HTTP,HTTPS,ALL,NO}_PROXY # the namespace cannot reach a proxy
    NODE_INSIDE=1 ORLOP_TEST_ID=$$.$SRANDOM exec unshare --net --mount --ipc --uts --propagation private "$0" "$@"
fi
if [[ ${ORLOP_TEST_ID-} != $$.* ]]; then
    echo "$0: NODE_INSIDE is set, but this script has not entered its own namespaces; unset the variable" >&2
    exit 2
fi
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH
PYTHONPATH=$(cd "${BASH_SOURCE[0]%/*}" && pwd)
ip link set lo up
