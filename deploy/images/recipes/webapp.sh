# Stands in for the small web programs that examples on the web build themselves, with a shell, busybox's httpd,
# redis-cli and psql. Which of them it is says the service that it runs as: its host name is APP-SERVICE-N.
. "$here/recipes/postgres.sh"
. "$here/recipes/redis.sh"
layer_webapp() {
    mkdir -p "$1/usr/local/bin" "$1/srv/cgi-bin"
    cat >"$1/usr/local/bin/webapp" <<'SH'
#!/bin/sh
set -eu
service=$(hostname)
service=${service%-*}
sql() { PGPASSWORD=postgres psql -qtA -h db -U postgres -c "$1"; }
case ${service##*-} in
vote | result) exec httpd -f -p 80 -h /srv ;;
web | backend) exec httpd -f -p 8000 -h /srv ;;
worker)
    sql "CREATE TABLE IF NOT EXISTS votes (vote text)"
    while true; do
        vote=$(redis-cli -h redis BLPOP votes 0 | tail -n 1)
        case $vote in [ab]) sql "INSERT INTO votes VALUES ('$vote')" ;; esac
    done
    ;;
*) echo "webapp: a service \"${service##*-}\" is not known" >&2; exit 1 ;;
esac
SH
    cat >"$1/srv/cgi-bin/index.cgi" <<'SH'
#!/bin/sh
service=$(hostname)
service=${service%-*}
printf 'Content-Type: text/plain\r\n\r\n'
case ${service##*-} in
vote) redis-cli -h redis RPUSH votes "${QUERY_STRING#vote=}" ;;
result) PGPASSWORD=postgres psql -qtA -h db -U postgres -c "SELECT vote, count(*) FROM votes GROUP BY vote ORDER BY vote" ;;
web) echo "seen $(redis-cli -h redis INCR hits) times" ;;
backend) PGPASSWORD=$(cat /run/secrets/db-password) psql -qtA -h db -U postgres -d example -c "SELECT 'blog post ' || current_database()" ;;
esac 2>&1
SH
    chmod 755 "$1/usr/local/bin/webapp" "$1/srv/cgi-bin/index.cgi"
}
layers_webapp="common postgres redis webapp"
config_webapp="\"Env\":[\"$path\"],\"Entrypoint\":[\"webapp\"],\"ExposedPorts\":{\"80/tcp\":{}}"
