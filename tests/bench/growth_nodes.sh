# Part of tests/bench/growth: the cost of updating one of 20 apps on few and many nodes, summed over the nodes.
# Three nodes are schedulers, and one serves the routes.
# shellcheck shell=bash
# shellcheck disable=SC2154 # variables of lib.sh
# shellcheck source=tests/bench/update_cost.sh
. "$bench_dir/update_cost.sh"

# bench_update [FEW MANY]
bench_update() {
    local few=${1:-3} many=${2:-25} few_ms
    metered cluster_new 3
    prepare_cluster
    grow_to_nodes "$few"
    grow_to_apps 20
    measure_update "$few-nodes"
    few_ms=$cpu_ms

    remove_apps # so that they spread over all nodes
    grow_to_nodes "$many"
    grow_to_apps 20
    measure_update "$many-nodes"
    result "growth.update-$many-to-$few-nodes" "$(ratio "$cpu_ms" "$few_ms")" x "<=" 2
}
