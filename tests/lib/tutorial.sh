# Sourced after cluster.sh by the tests of the tutorial. Starts Pebble, Gitea, a registry mirror and an S3 server in place of the
# public services, and changes into the reader's repository. Both Postgres tags have the tests' one version.
# shellcheck shell=bash disable=SC2154,SC2034 # variables are shared with the other libraries
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
# shellcheck source=tests/lib/registry.sh
. "$test_root/tests/lib/registry.sh"
# shellcheck source=tests/lib/s3.sh
. "$test_root/tests/lib/s3.sh"
s3_require
for tool in buildah restic umoci; do command -v $tool >/dev/null || { echo "SKIP: needs $tool"; exit 77; }; done
# shellcheck source=tests/lib/routes.sh
. "$test_root/tests/lib/routes.sh"
# shellcheck source=tests/lib/page.sh
. "$test_root/tests/lib/page.sh"
manual=$test_root/deploy/manual

commands=$(awk '/^```/ {block = substr($0, 4); next} block == "sh" || (block == "console" && /^(m1)?\$ /)' "$manual/tutorial.md" | wc -l)
expect "the number of commands, which the tutorial states" 15 "$commands"

registry_address=0.0.0.0
export ORLOP_REGISTRIES=$test_dir/registries.json
printf '{"insecure-registries": ["%s"], "registry-mirrors": ["http://%s"]}\n' "$(address 254):5000"{,} >"$ORLOP_REGISTRIES"
names "$(address 254)" acme.test
names "$(address 1)" shop.test staging.test
ip link show lan >/dev/null 2>&1 || lan_make
acme_start 7776000
registry_start registry 5000
helpers+=("$(<"$test_dir/registry/pid")")
# As in the official image, 18 has its volume and its data at other paths.
expect_code 0 skopeo copy -q --insecure-policy "oci-archive:$images/postgres.tar" "oci:$test_dir/postgres:17"
expect_code 0 umoci config --image "$test_dir/postgres:17" --tag 18 --clear config.volume --config.volume /var/lib/postgresql \
    --config.env PGDATA=/var/lib/postgresql/18/docker
for tag in 17 18; do registry_put registry 5000 "oci:$test_dir/postgres:$tag" library/postgres:$tag; done
registry_put registry 5000 "oci-archive:$images/webapp.tar" library/webapp:1
s3_start "$(address 254)"
helpers+=("$S3_PID")
gitea_start "$(address 254)"
helpers+=("$gitea_pid")
printf 'AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n' "$S3_ACCESS_KEY" "$S3_SECRET_KEY" >"$test_dir/s3.env"
echo 'a passphrase for the test' >"$test_dir/passphrase"

# The reader's app responds with its version, which it passes through the database.
edit_app() {
    cat >index.cgi <<SH
#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\n'
psql -qtA "\$DATABASE_URL" -c "SELECT '$1'"
SH
    chmod +x index.cgi
}
repository shop
git config push.default current
cat >Dockerfile <<'DOCKERFILE'
FROM webapp:1
COPY index.cgi /srv/cgi-bin/
STOPSIGNAL SIGKILL
ENTRYPOINT ["httpd", "-f", "-p", "8000", "-h", "/srv"]
DOCKERFILE
printf '%s\n' '*.sql' '*.dump' >.gitignore
edit_app first
push "The app"

# What the pages ask for with <!-- test: -->.
server=1
response() { curl -sS -m 10 --cacert "$test_dir/acme-ca.crt" --resolve "$1.test:443:$(address $server)" "https://$1.test/"; }
serves() { eventually "^$2\$" response "$1"; }

# run_page NAME [SED-OPTION...]: with the test's addresses, and with files for what the reader types at a prompt.
run_page() {
    sed -e "s,--acme letsencrypt,--acme $acme --acme-root $test_dir/acme.crt," \
        -e "s,https://git.example.org/acme/shop.git,$url," \
        -e "/ source add /s,--token -\$,& <$test_dir/token," \
        -e "s,s3.env s3:https://s3.example.org,$test_dir/s3.env --passphrase-file $test_dir/passphrase s3:$S3_ENDPOINT," \
        -e 's/\(shop\|staging\)\.example\.org/\1.test/g' \
        -e 's/^m1\$ orlop -p shop ps db$/& # a moment later/' "${@:2}" "$manual/$1.md" >"$test_dir/$1.md"
    echo "== $1"
    page_run "$test_dir/$1.md" "$PWD"
}
