# PostgreSQL, its data in a volume at /var/lib/postgresql/data (in a folder there: it must belong to the server, and with
# `user: postgres` nobody could give it the volume itself), with the environment that people know: POSTGRES_USER,
# POSTGRES_PASSWORD, POSTGRES_DB (each also as a file: _FILE), files of /docker-entrypoint-initdb.d at the first start.
packages_postgres="postgresql-15 postgresql-client-15 libpq5 libicu72 libldap-2.5-0 libxml2 liblz4-1 libzstd1 libssl3
    libgssapi-krb5-2 libkrb5-3 libk5crypto3 libkrb5support0 libcom-err2 libkeyutils1 libsasl2-2 libpam0g libaudit1
    libcap-ng0 libsystemd0 libcap2 libgcrypt20 libgpg-error0 liblzma5 libstdc++6 libgcc-s1 zlib1g libreadline8
    libtinfo6 libuuid1 libgnutls30 libp11-kit0 libidn2-0 libunistring2 libtasn1-6 libnettle8 libhogweed6 libgmp10
    libffi8 tzdata"
layer_postgres() {
    lib=$1/usr/lib/postgresql/15
    # What only an extension would load: compiled queries, XML and UUID functions, other languages.
    rm -rf "$lib/lib/bitcode" "$lib/lib/pgxs" "$lib"/lib/llvmjit* "$lib/lib/pgxml.so" "$lib/lib/uuid-ossp.so" "$lib/lib/sepgsql.so" \
        "$1/usr/lib/$(triplet)/engines-3" "$1/usr/lib/$(triplet)/ossl-modules" "$1/usr/share/gcc" "$1/usr/share/gdb" \
        "$1/usr/share/zoneinfo/right" "$1/etc/postgresql-common" "$1/usr/share/postgresql-common"
    for program in "$lib"/bin/*; do ln -sf "../lib/postgresql/15/bin/${program##*/}" "$1/usr/bin/${program##*/}"; done
    mkdir -p "$1/docker-entrypoint-initdb.d" "$1/usr/local/bin"
    mkdir -p -m 1777 "$1/run/postgresql" "$1/var/lib/postgresql/data"
    cat >"$1/usr/local/bin/postgres-entrypoint" <<'SH'
#!/bin/sh
# Options or no command: the server, as the user postgres, with a cluster made at the first start.
set -eu
case ${1-} in '' | -*) set -- postgres "$@" ;; esac
[ "$1" = postgres ] || exec "$@"
mkdir -p "$PGDATA"
if [ "$(id -u)" = 0 ]; then
    chown postgres:postgres "$PGDATA"
    exec start-stop-daemon -S -q -c postgres:postgres -x /usr/local/bin/postgres-entrypoint -- "$@"
fi
setting() { # NAME DEFAULT: the variable, or what the file named by NAME_FILE holds
    eval "value=\${$1-} file=\${$1_FILE-}"
    [ -z "$file" ] || value=$(cat "$file")
    echo "${value:-$2}"
}
if [ ! -s "$PGDATA/PG_VERSION" ]; then
    user=$(setting POSTGRES_USER postgres) password=$(setting POSTGRES_PASSWORD '')
    database=$(setting POSTGRES_DB "$user") method=${POSTGRES_HOST_AUTH_METHOD:-scram-sha-256}
    if [ -z "$password" ] && [ "$method" != trust ]; then
        echo "POSTGRES_PASSWORD (or POSTGRES_PASSWORD_FILE) must say the password of $user" >&2
        exit 1
    fi
    chmod 700 "$PGDATA"
    umask 077
    printf '%s\n' "$password" >/tmp/.password
    initdb --username="$user" ${password:+--pwfile=/tmp/.password} --auth-local=trust --auth-host="$method" \
        --encoding=UTF8 --locale=C >/dev/null
    rm /tmp/.password
    echo "host all all all $method" >>"$PGDATA/pg_hba.conf"
    # Nobody but us is served until all is there: a health check by TCP fails as long.
    pg_ctl -w -s -o "-c listen_addresses=''" start
    [ "$database" = postgres ] || createdb -U "$user" "$database"
    for file in /docker-entrypoint-initdb.d/*; do
        case $file in
        *.sql) psql -q -v ON_ERROR_STOP=1 -U "$user" -d "$database" -f "$file" ;;
        *.sh) . "$file" ;;
        esac
    done
    pg_ctl -w -s -m fast stop
fi
exec "$@" -c listen_addresses='*'
SH
    chmod 755 "$1/usr/local/bin/postgres-entrypoint"
}
layers_postgres="common postgres"
config_postgres="\"Env\":[\"$path\",\"PGDATA=/var/lib/postgresql/data/pgdata\"],\"Entrypoint\":[\"postgres-entrypoint\"],\"Cmd\":[\"postgres\"],\"ExposedPorts\":{\"5432/tcp\":{}},\"StopSignal\":\"SIGINT\",\"Volumes\":{\"/var/lib/postgresql/data\":{}}"
