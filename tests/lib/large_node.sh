# Sourced after node.sh by the tests and benchmarks of one node with very many containers.
# shellcheck shell=bash
# shellcheck disable=SC2154 # variables of node.sh

# large_app_up COUNT: one app with COUNT containers, which exit at once when they are stopped. Half depend on the others.
large_app_up() {
    mkdir -p "$test_dir/large"
    cat >"$test_dir/large/compose.yaml" <<YAML
x-sleeper: &sleeper
  image: busybox
  command: [sleep, infinity]
  stop_signal: SIGKILL
  restart: unless-stopped
  deploy: {replicas: $(($1 / 2))}
services:
  db: *sleeper
  web: {<<: *sleeper, depends_on: [db]}
networks:
  default: {ipam: {config: [{subnet: 10.85.0.0/18}]}}
YAML
    (cd "$test_dir/large" && orlop up -d) >"$test_dir/up.out" 2>&1 || fail "up: $(tail "$test_dir/up.out")"
    wait_until 900 large_app_runs "$1" || fail "not all $1 containers run: $(orlop app ls 2>&1)"
}
large_app_runs() { output_matches " $1/$1 " orlop app ls; }

# log_count ROLE PATTERN: the matching lines of a daemon's log, including its rotated part
log_count() { cat "$ORLOP_RUN_DIR/logs/$1.log"* | grep -c -- "$2"; }
full_syncs() { log_count agent 'ev=wanted.stored .*full=1'; }
has_synced_since() { [ "$(full_syncs)" -gt "$1" ]; } # FULL-SYNCS
