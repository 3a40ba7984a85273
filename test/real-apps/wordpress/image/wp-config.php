<?php
foreach (['HOST', 'NAME', 'USER', 'PASSWORD'] as $name) {
    define("DB_$name", getenv("WORDPRESS_DB_$name"));
}
define('DB_CHARSET', 'utf8mb4');
$table_prefix = 'wp_';

foreach (['AUTH', 'SECURE_AUTH', 'LOGGED_IN', 'NONCE'] as $name) {
    define("{$name}_KEY", hash_hmac('sha256', "{$name}_KEY", 'RANDOM_SECRET'));
    define("{$name}_SALT", hash_hmac('sha256', "{$name}_SALT", 'RANDOM_SECRET'));
}

if (($_SERVER['HTTP_X_FORWARDED_PROTO'] ?? '') === 'https') {
    $_SERVER['HTTPS'] = 'on';
}
define('WP_CONTENT_DIR', __DIR__ . '/wp-content');

// Contact no other host.
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('AUTOMATIC_UPDATER_DISABLED', true);
define('DISABLE_WP_CRON', true);
// WordPress exempts its own host name from WP_HTTP_BLOCK_EXTERNAL, and sends mail after the setup.
$GLOBALS['wp_filter']['block_local_requests'][10][] = ['function' => fn () => true, 'accepted_args' => 0];
$GLOBALS['wp_filter']['pre_wp_mail'][10][] = ['function' => fn () => false, 'accepted_args' => 0];

require_once ABSPATH . 'wp-settings.php';
