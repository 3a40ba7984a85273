<?php
// Migrates the database schema to this WordPress version, as wp-admin/upgrade.php does.
$_SERVER['HTTP_HOST'] = getenv('SITE');
define('WP_INSTALLING', true);
require '/usr/share/wordpress/wp-load.php';
require ABSPATH . 'wp-admin/includes/upgrade.php';

if (!is_blog_installed()) exit("WordPress was never set up.\n");
wp_upgrade();
echo "The database schema is at version $wp_db_version.\n";
