#!/bin/bash
# A proxy node of release 0.3.0 serves plain routes, and nothing of a host with route options: neither before its upgrade, nor
# from its stored view after a downgrade. ORLOP_OLDER: a build directory of that release.
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/older.sh
. "$(dirname "$0")/../../lib/older.sh"
older_version=0.3.0 build_older
. "$test_root/tests/lib/routes.sh"
names 192.0.2.2 open.test site.test
cat >compose.yaml <<'EOF'
name: site
services:
  web:
    image: nginx
    deploy: {placement: {constraints: [node.hostname==m1]}}
    x-orlop:
      route:
        - {host: open.test, https_redirect: false}
        - http://site.test
        - {host: site.test, path: /admin, tls: false, forward_auth: {url: "http://web:81"}}
    configs: [{source: web, target: /etc/nginx/conf.d/default.conf}]
configs:
  web: {content: "server { listen 80; return 200; } server { listen 81; return 401; }"}
EOF
statuses() { echo "$(status_of http://open.test) $(status_of http://site.test) $(status_of http://site.test/admin)"; }
has_statuses() { [ "$(statuses)" = "$1" ]; }
await() { wait_until 60 has_statuses "$2" || fail "$1: $(statuses)"; }
reboot_with() {
    machine_kill 2
    orlop_build[2]=$1
    machine_boot 2
}
orlop_build[2]=$ORLOP_OLDER
cluster_new 2 1
on 1 orlop image import "$images/nginx.tar" nginx >/dev/null || fail "import"
on 1 orlop route set --node m2 || fail "route set"
expect_code 0 on 1 orlop up
await "the old proxy" "200 404 404"
is_reported() { on 1 orlop route ls | grep -q "site.test/admin .*node m2 does not serve it"; }
wait_until 60 is_reported || fail "$(on 1 orlop route ls)"

reboot_with "$ORLOP_BUILD"
await "after the upgrade" "200 200 401"

scheduler=$(as 1 holder scheduler)
kill -STOP "$scheduler"
reboot_with "$ORLOP_OLDER"
await "after the downgrade" "200 404 404"
kill -CONT "$scheduler"
