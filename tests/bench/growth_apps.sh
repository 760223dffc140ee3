# Part of tests/bench/growth: the cost of updating one app beside few and many others, on one node.
# shellcheck shell=bash
# shellcheck disable=SC2154 # variables of lib.sh
# shellcheck source=tests/bench/update_cost.sh
. "$bench_dir/update_cost.sh"

# bench_update [FEW MANY]
bench_update() {
    local few=${1:-20} many=${2:-600} few_ms
    machine_on 1
    metered machine_boot 1
    prepare_cluster
    grow_to_apps "$few"
    measure_update "$few-apps"
    few_ms=$cpu_ms

    grow_to_apps "$many"
    measure_update "$many-apps"
    result "growth.update-$many-to-$few-apps" "$(ratio "$cpu_ms" "$few_ms")" x "<=" 1.5
}
