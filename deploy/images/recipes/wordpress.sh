# WordPress with PHP's own web server, set up by the environment that people know: WORDPRESS_DB_HOST, _USER, _PASSWORD,
# _NAME (each also as a file: _FILE).
packages_wordpress="wordpress php8.2-cli php8.2-common php8.2-mysql php8.2-xml php8.2-mbstring libargon2-1 libcrypt1
    libpcre2-8-0 libsodium23 libssl3 libxml2 libicu72 libonig5 liblzma5 libstdc++6 libgcc-s1 zlib1g libxslt1.1
    libgcrypt20 libgpg-error0 tzdata"
layer_wordpress() {
    site=$1/usr/share/wordpress
    rm -rf "$1/etc/wordpress" "$1/var/lib/wordpress" "$1/usr/lib/$(triplet)/engines-3" \
        "$1/usr/lib/$(triplet)/ossl-modules" "$1/usr/share/gcc" "$1/usr/share/gdb" "$site/wp-config.php"
    mkdir -p "$1/etc/php/8.2/cli/conf.d" "$1/usr/local/bin" "$site/wp-content/uploads"
    for module in mysqlnd mysqli ctype dom fileinfo iconv mbstring posix simplexml tokenizer xml xmlreader xmlwriter; do
        echo "extension=$module.so"
    done >"$1/etc/php/8.2/cli/conf.d/20-wordpress.ini"
    ln -sf php8.2 "$1/usr/bin/php"
    cat >"$site/wp-config.php" <<'PHP'
<?php
function setting($name, $default) {
    $file = getenv("WORDPRESS_DB_{$name}_FILE");
    return $file ? rtrim(file_get_contents($file)) : (getenv("WORDPRESS_DB_$name") ?: $default);
}
define('DB_HOST', setting('HOST', 'mysql'));
define('DB_USER', setting('USER', 'wordpress'));
define('DB_PASSWORD', setting('PASSWORD', ''));
define('DB_NAME', setting('NAME', 'wordpress'));
define('DB_CHARSET', 'utf8mb4');
define('DB_COLLATE', '');
$table_prefix = getenv('WORDPRESS_TABLE_PREFIX') ?: 'wp_';
if (!defined('ABSPATH')) define('ABSPATH', __DIR__ . '/');
require_once ABSPATH . 'wp-settings.php';
PHP
}
layers_wordpress="common wordpress"
config_wordpress="\"Env\":[\"$path\",\"PHP_CLI_SERVER_WORKERS=4\"],\"Cmd\":[\"php\",\"-S\",\"0.0.0.0:80\",\"-t\",\"/usr/share/wordpress\"],\"WorkingDir\":\"/usr/share/wordpress\",\"ExposedPorts\":{\"80/tcp\":{}}"
