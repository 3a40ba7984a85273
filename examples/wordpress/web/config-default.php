<?php
// Debian's /usr/share/wordpress/wp-config.php loads this file for every host name. It also trusts
// the X-Forwarded-Proto header, which Caddy sets.
$secret = static fn (string $name): string => trim(file_get_contents("/secret/$name"));

define('DB_HOST', 'db');
define('DB_NAME', 'wordpress');
define('DB_USER', 'wordpress');
define('DB_PASSWORD', $secret('db-password'));
define('DB_CHARSET', 'utf8mb4');
// Use TLS with a database cluster, because its leader may be on another machine.
if (getenv('DB_TLS')) {
    define('MYSQL_CLIENT_FLAGS', MYSQLI_CLIENT_SSL);
}

$key = $secret('cookie-key');
foreach (['AUTH', 'SECURE_AUTH', 'LOGGED_IN', 'NONCE'] as $name) {
    define("{$name}_KEY", hash_hmac('sha256', "{$name}_KEY", $key));
    define("{$name}_SALT", hash_hmac('sha256', "{$name}_SALT", $key));
}

// Another node may have forwarded the request with a different host name and without TLS.
$_SERVER['HTTP_HOST'] = getenv('SITE');
$_SERVER['HTTPS'] = 'on';

// Override the URL in the database, which may have been copied from another branch's site.
define('WP_HOME', 'https://' . getenv('SITE'));
define('WP_SITEURL', WP_HOME);

// Plugins and themes are part of the image, so they are in git and roll back with the release.
define('DISALLOW_FILE_MODS', true);
