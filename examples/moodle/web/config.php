<?php
unset($CFG);
global $CFG;
$CFG = new stdClass();
$CFG->dbtype = 'pgsql';
$CFG->dblibrary = 'native';
$CFG->dbhost = 'db';
$CFG->dbname = 'moodle';
$CFG->dbuser = 'moodle';
$CFG->dbpass = trim(file_get_contents('/run/secrets/db-password'));
$CFG->prefix = 'mdl_';
$CFG->wwwroot = 'https://' . getenv('SITE');
// Caddy terminates TLS.
$CFG->sslproxy = true;
$CFG->dataroot = '/var/moodledata';
$CFG->directorypermissions = 02770;
// Moodle's code is part of the image. Install upgrades and plugins with a deploy.
$CFG->disableupdateautodeploy = true;
// A copy of the data sends no email. post_migrate.sh creates this file.
$CFG->noemailever = file_exists('/var/moodledata/no-mails');
require_once __DIR__ . '/lib/setup.php';
