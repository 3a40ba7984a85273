<?php
define('WP_CONTENT_DIR', '/var/www/html/wp-content');

// Contact no other host.
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('AUTOMATIC_UPDATER_DISABLED', true);
define('DISABLE_WP_CRON', true);
// WordPress exempts its own host name from WP_HTTP_BLOCK_EXTERNAL, and sends mail after the setup.
$GLOBALS['wp_filter']['block_local_requests'][10][] = ['function' => fn () => true, 'accepted_args' => 0];
$GLOBALS['wp_filter']['pre_wp_mail'][10][] = ['function' => fn () => false, 'accepted_args' => 0];
