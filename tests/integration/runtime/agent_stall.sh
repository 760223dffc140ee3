#!/bin/bash
# A health check that succeeds while the agent is stopped has not timed out, however late the agent reads its result.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
node_start
import busybox
cd "$test_dir" || exit 1
mkdir shared
timeout=3
# While the FIFO exists, a health check waits for a line from it.
cat >compose.yaml <<END
name: shop
services:
  web:
    image: busybox
    command: [sleep, infinity]
    init: true
    volumes: [./shared:/shared]
    healthcheck:
      test: if [ -p /shared/fifo ]; then read line </shared/fifo; fi; echo >>/shared/checks
      interval: 100ms
      timeout: ${timeout}s
      retries: 1
END

count_checks() { wc -l <shared/checks; }
has_more_checks() { [ "$(count_checks)" -gt "$1" ]; }

case_result_is_read_late() {
    local agent fifo checks
    expect_code 0 orlop up --wait
    agent=$(holder agent)
    mkfifo shared/fifo
    exec {fifo}>shared/fifo # returns when a health check has opened it
    kill -STOP "$agent"
    rm shared/fifo
    echo >&$fifo
    exec {fifo}>&-
    sleep $((timeout + 1)) # the stall must outlast the timeout, and a stopped agent has no event to wait for
    eventually ' down ' orlop node ls # otherwise it might go down just after the agent continues
    checks=$(count_checks)
    kill -CONT "$agent"
    wait_until 30 has_more_checks "$checks" || fail "the health checks do not continue"
    expect_absent "the agent's log" health=unhealthy cat "$ORLOP_RUN_DIR/logs/agent.log"
    eventually ' up ' orlop node ls
}

case_hanging_check_times_out() {
    expect_code 0 orlop up --wait
    mkfifo shared/fifo
    eventually "health=unhealthy.*timed out after ${timeout}000 ms" cat "$ORLOP_RUN_DIR/logs/agent.log"
}
run_cases "$@"
