# Part of tests/bench/growth: the costs of one node.
#
# - reconnect: the agent's CPU time for a new session, with 1,000 containers of one app and with 200. Medians of five.
# - shutdown: the time that the systemd unit's stop command takes with 1,500 containers. It needs a quiet machine.
# - idle: the bytes that an idle worker of five nodes sends and receives, relative to the previous release.
#
# `node_costs` takes the measurements. Needs root and the image `busybox`.
# shellcheck shell=bash
# shellcheck disable=SC2154 # variables of lib.sh

# measure BUILD MEASUREMENT SIZE...: sets the array `costs` to the numbers that node_costs prints
measure() {
    local output
    output=$(ORLOP_BUILD=$1 "$bench_dir/node_costs" "${@:2}") || {
        echo "$output"
        echo "the measurement \`${*:2}\` of $1 has failed"
        exit 1
    }
    read -ra costs <<<"${output//$'\n'/ }"
}

# bench_reconnect [FEW MANY]
bench_reconnect() {
    local few=${1:-200} many=${2:-1000}
    measure "$build" reconnect "$few" "$many"
    echo "   the agent's CPU time for a reconnection: ${costs[0]} ms with $few containers, ${costs[1]} ms with $many"
    result growth.reconnect "$(ratio "${costs[1]}" "${costs[0]}")" x "<=" 6
}

# bench_shutdown [CONTAINERS]
bench_shutdown() {
    local count=${1:-1500} timeout
    timeout=$(sed -n 's/^ExecStop=.* --timeout \([0-9]*\).*/\1/p' "$bench_dir/../../deploy/systemd/orlop-drain.service")
    measure "$build" shutdown "$count"
    echo "   the agent's CPU time for a shutdown with $count containers: ${costs[1]} ms"
    result growth.shutdown "${costs[0]}" s "<=" "${timeout:?the unit has no timeout}"
}

# bench_idle [NODES]
bench_idle() {
    local nodes=${1:-5} older
    build_older
    measure "$ORLOP_OLDER" idle "$nodes"
    older=("${costs[@]}")
    measure "$build" idle "$nodes"
    echo "   an idle worker of $nodes nodes sends and receives ${costs[0]} B/s, of which ${costs[1]} are probes; the previous release: ${older[0]} and ${older[1]}"
    result growth.idle-traffic "$(ratio "${costs[0]}" "${older[0]}")" x "<=" 1.15
}
