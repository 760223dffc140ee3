#!/bin/bash
# Postgres, nginx and Redis run unchanged in a user namespace, on the volumes that a tenant wrote without one.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
inside() { orlop --tenant acme exec -T "$@" </dev/null; }
owners() { find "$ORLOP_STATE_DIR"/volumes/*/_data -printf '%H %U:%G\n' | sort -u; }
mapped() { for service in db cache web; do inside $service cat /proc/self/uid_map; done | grep -c ' 65536$'; }
round() { # N: each server has the data of the earlier rounds, and stores more
    expect_code 0 orlop --tenant acme up --wait
    expect "Postgres" "$1" "$(inside db psql -qAt -U postgres -c 'create table if not exists t (); insert into t default values; select count(*) from t' 2>/dev/null)"
    expect "Redis" "$1 OK" "$(inside cache redis-cli incr rounds) $(inside cache redis-cli save)"
    inside web sh -c 'cd /usr/share/nginx/html && echo x >>rounds && chown www-data rounds && chmod 600 rounds'
    wait_until 60 curl -sf --noproxy "*" http://127.0.0.1:8080/rounds || fail "nginx does not serve the file"
    expect "nginx" "$1" "$(curl -sf --noproxy '*' http://127.0.0.1:8080/rounds | wc -l)"
}
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
name: app
x-check: &check {start_period: 600s, start_interval: 300ms}
services:
  db:
    image: postgres
    environment: {POSTGRES_PASSWORD: secret}
    volumes: [db:/var/lib/postgresql/data]
    healthcheck: {<<: *check, test: pg_isready -h 127.0.0.1}
  cache: {image: redis, volumes: [cache:/data], healthcheck: {<<: *check, test: redis-cli ping | grep PONG}}
  web: {image: nginx, volumes: [web:/usr/share/nginx/html], ports: ["8080:80"]}
volumes: {db: {}, cache: {}, web: {}}
YAML
node_start
import postgres redis nginx
expect_code 0 orlop tenant create acme --isolation any --userns host
round 1
before=$(owners)
expect "containers in a user namespace before the change" 0 "$(mapped)"
expect_code 0 orlop tenant update acme --userns auto
round 2
expect "containers in a user namespace" 3 "$(mapped)"
expect "owners on disk" "$before" "$(owners)"
node_stop
