#!/bin/bash
# Five apps as other people published them, with images made from Debian's packages: each comes up healthy from its
# unchanged Compose file, and answers. Their files are where ORLOP_COMPOSE_DATA says.
root=$(cd "$(dirname "$0")/../../.." && pwd)
public=${ORLOP_COMPOSE_DATA:-$root/../shared/compose}/public
[ -d "$public" ] || { echo "SKIP: no Compose files of other people at $public"; exit 77; }
# Packages come by the network, which the namespace of node.sh does not have.
if [ "${NODE_INSIDE-}" != 1 ]; then
    "$root/deploy/images/build" nginx redis postgres mariadb wordpress prometheus webapp >/dev/null || exit 1
fi
. "$root/tests/lib/node.sh"
cd "$test_dir" || exit 1
node_start
image() { orlop image import "$images/$1.tar" "$2" >/dev/null || fail "import $1"; }

# app NAME FILE: its directory, with the file of that name
app() {
    mkdir "$test_dir/$1" && cd "$test_dir/$1" && cp "$public/$2" compose.yaml || fail "no $2"
}
answers() { curl -s -m 60 "$1" | grep -q "$2"; }
up() {
    orlop up >"$test_dir/up.log" 2>&1 || fail "$1: $(tail -n 20 "$test_dir/up.log"; orlop why "$1")"
}
down() { orlop down -v >/dev/null 2>&1 || fail "$1: down"; }

image mariadb mariadb:10.6.4-focal
image wordpress wordpress
app blog docker_awesome-compose__wordpress-mysql__compose.yaml
up blog
wait_until 60 answers "http://127.0.0.1/wp-admin/install.php" "Site Title" ||
    fail "WordPress: $(curl -s http://127.0.0.1/wp-admin/install.php | head -c 500; orlop logs | tail)"
down blog

image postgres postgres:15-alpine
image redis redis:alpine
for i in vote result worker; do image webapp dockersamples/examplevotingapp_$i; done
app voting dockersamples_example-voting-app__docker-compose.images.yml
mkdir healthchecks
printf '#!/bin/sh\nredis-cli -h "$(hostname -i)" ping | grep -q PONG\n' >healthchecks/redis.sh
printf '#!/bin/sh\npg_isready -q -h "$(hostname -i)"\n' >healthchecks/postgres.sh
chmod 755 healthchecks/*
up voting
wait_until 30 answers http://127.0.0.1:8080/ '^[0-9]' || fail "no vote is taken: $(curl -s http://127.0.0.1:8080/)" # of nobody
for i in a b a; do curl -s "http://127.0.0.1:8080/?vote=$i" >/dev/null; done
wait_until 20 answers http://127.0.0.1:8081/ '^a|2$' || fail "votes: $(curl -s http://127.0.0.1:8081/)"
down voting

image postgres postgres
image nginx nginx
image webapp posts-backend
app posts docker_awesome-compose__nginx-golang-postgres__compose.yaml
mkdir db proxy
printf 'db-57xsl4' >db/password.txt
echo 'server { listen 80; location / { proxy_pass http://backend:8000; } }' >proxy/nginx.conf
up posts
wait_until 20 answers http://127.0.0.1/ 'blog post example' || fail "posts: $(curl -s http://127.0.0.1/)"
down posts

image redis redislabs/redismod
image webapp hits-web
app hits docker_awesome-compose__flask-redis__compose.yaml
up hits
wait_until 30 answers http://127.0.0.1:8000/ '^seen 1 times$' || fail "hits: $(curl -s http://127.0.0.1:8000/)"
expect hits "seen 2 times" "$(curl -s http://127.0.0.1:8000/)"
down hits

image prometheus prom/prometheus:latest
app metrics vfarcic_docker-flow-monitor__stacks__prometheus.yml
up metrics
wait_until 30 answers http://127.0.0.1:9090/-/healthy Healthy || fail "prometheus: $(orlop logs | tail)"
down metrics
node_stop
