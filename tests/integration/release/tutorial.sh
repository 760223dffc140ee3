#!/bin/bash
# The manual's tutorial and then its chores, as their pages show them (lib/page.sh). Orlop is already installed;
# tests/release/tutorial.sh starts with an empty server.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/tutorial.sh
. "$test_root/tests/lib/tutorial.sh"
machine_boot 1

sql() { on $server orlop -p shop exec -T db psql -qtA -U postgres -c "$1"; }
has_orders() { expect "the orders" 3 "$(sql 'SELECT count(*) FROM orders')"; }
lose_orders() {
    expect_code 0 sql 'CREATE TABLE orders (id serial PRIMARY KEY); INSERT INTO orders SELECT FROM generate_series(1, 3)'
    expect_code 0 on 1 orlop backup run
    expect_code 0 sql 'DELETE FROM orders; CREATE TABLE newer AS SELECT 1'
}
push_postgres_18() {
    sed -i 's/postgres:17/postgres:18/; s/\bdata:/data18:/; s,/postgresql/data,/postgresql,' compose.yaml && push "Postgres 18"
}
push_to_staging() {
    edit_app "$1" && push "$1"
    expect_code 0 on 1 orlop source sync staging --wait
    serves staging "$1"
    serves shop second
}
switch_off_m1() {
    machine_kill 1
    server=2
    eventually '^m1 +down' on 2 orlop node ls
}

run_page tutorial
run_page chores

echo "== the new server has the data, and deploys"
has_orders
expect "a table that is newer than the restored one" 1 "$(sql 'SELECT * FROM newer')"
serves shop third
edit_app fourth && push fourth
expect_code 0 on 2 orlop source sync staging --wait
serves staging fourth
expect_code 0 on 2 orlop app rollback shop --code-only
serves shop second
has_orders
expect_code 0 sql 'DELETE FROM orders'
expect_code 0 on 2 orlop restore shop --from latest
has_orders
serves shop third
