# MariaDB, its data in /var/lib/mysql, with the environment that people know: MARIADB_ or MYSQL_, then ROOT_PASSWORD,
# DATABASE, USER, PASSWORD (each also as a file: _FILE), files of /docker-entrypoint-initdb.d at the first start.
packages_mariadb="mariadb-server-core mariadb-server mariadb-client mariadb-client-core mariadb-common mysql-common
    libaio1 libcrypt1 libedit2 libbsd0 libmd0 libgcc-s1 libncurses6 libnuma1 libpcre2-8-0 libssl3 libstdc++6
    libsystemd0 libcap2 libgcrypt20 libgpg-error0 liblz4-1 liblzma5 libzstd1 libtinfo6 liburing2 zlib1g"
layer_mariadb() {
    rm -rf "$1/usr/share/mysql-test" "$1/usr/lib/$(triplet)/engines-3" "$1/usr/lib/$(triplet)/ossl-modules" \
        "$1/usr/share/gcc" "$1/usr/share/gdb" "$1/etc/mysql" "$1/etc/apparmor.d" "$1/var/lib/mysql" "$1/usr/share/apport" \
        "$1/usr/lib/$(triplet)/security" "$1"/usr/lib/mysql/plugin/auth_pam*
    # 5 MB each: the server's own, the client, and what health checks and backups call.
    for program in "$1"/usr/bin/*; do
        case $(basename "$(readlink -f "$program")") in
        mariadb | mariadb-admin | mariadb-dump | mariadb-install-db | mariadb-upgrade | my_print_defaults | busybox) ;;
        *) rm "$program" ;;
        esac
    done
    mkdir -p "$1/var/lib/mysql" "$1/docker-entrypoint-initdb.d" "$1/usr/local/bin" "$1/etc/mysql"
    mkdir -p -m 1777 "$1/run/mysqld"
    printf '[mysqld]\nskip-name-resolve\nbind-address=0.0.0.0\nsocket=/run/mysqld/mysqld.sock\n[client]\nsocket=/run/mysqld/mysqld.sock\n' \
        >"$1/etc/mysql/my.cnf"
    cat >"$1/usr/local/bin/mariadb-entrypoint" <<'SH'
#!/bin/sh
# Options or no command: the server, as the user mysql, with its tables made at the first start.
set -eu
case ${1-} in '' | -*) set -- mariadbd "$@" ;; esac
case $1 in mariadbd | mysqld) ;; *) exec "$@" ;; esac
data=/var/lib/mysql
if [ "$(id -u)" = 0 ]; then
    chown mysql:mysql "$data"
    exec start-stop-daemon -S -q -c mysql:mysql -x /usr/local/bin/mariadb-entrypoint -- "$@"
fi
setting() { # NAME: MARIADB_NAME, MYSQL_NAME, or what the file named by one with _FILE holds
    eval "value=\${MARIADB_$1-\${MYSQL_$1-}} file=\${MARIADB_$1_FILE-\${MYSQL_$1_FILE-}}"
    [ -z "$file" ] || value=$(cat "$file")
    printf %s "$value"
}
quoted() { printf "'%s'" "$(printf %s "$1" | sed "s/\\\\/&&/g; s/'/''/g")"; }
if [ ! -d "$data/mysql" ]; then
    root=$(setting ROOT_PASSWORD) database=$(setting DATABASE) user=$(setting USER) password=$(setting PASSWORD)
    if [ -z "$root" ] && [ -z "$(setting ALLOW_EMPTY_ROOT_PASSWORD)$(setting ALLOW_EMPTY_PASSWORD)" ]; then
        echo "MARIADB_ROOT_PASSWORD (or MARIADB_ROOT_PASSWORD_FILE) must say the password of root" >&2
        exit 1
    fi
    mariadb-install-db --force --auth-root-authentication-method=normal --skip-test-db >/dev/null
    { # each statement on a line of its own: --bootstrap reads no second one
        echo "DELETE FROM mysql.global_priv WHERE User = '' OR User = 'root' AND Host != 'localhost';"
        echo "FLUSH PRIVILEGES;"
        [ -z "$database" ] || echo "CREATE DATABASE IF NOT EXISTS \`$database\`;"
        if [ -n "$user" ]; then
            echo "CREATE USER $(quoted "$user")@'%' IDENTIFIED BY $(quoted "$password");"
            [ -z "$database" ] || echo "GRANT ALL ON \`$database\`.* TO $(quoted "$user")@'%';"
        fi
        for file in /docker-entrypoint-initdb.d/*.sql; do
            [ ! -f "$file" ] || { echo "USE \`${database:-mysql}\`;"; cat "$file"; }
        done
        echo "CREATE USER root@'%' IDENTIFIED BY $(quoted "$root");"
        echo "GRANT ALL ON *.* TO root@'%' WITH GRANT OPTION;"
        echo "ALTER USER root@localhost IDENTIFIED BY $(quoted "$root");"
    } | "$1" --bootstrap --skip-grant-tables=0
fi
exec "$@"
SH
    chmod 755 "$1/usr/local/bin/mariadb-entrypoint"
}
layers_mariadb="common mariadb"
config_mariadb="\"Env\":[\"$path\"],\"Entrypoint\":[\"mariadb-entrypoint\"],\"Cmd\":[\"mariadbd\"],\"ExposedPorts\":{\"3306/tcp\":{}},\"Volumes\":{\"/var/lib/mysql\":{}}"
