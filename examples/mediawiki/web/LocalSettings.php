<?php
$secret = static fn (string $name): string => trim(file_get_contents("/secret/$name"));

$wgSitename = 'Wiki';
$wgServer = 'https://' . getenv('SITE');
$wgScriptPath = '';
$wgArticlePath = '/wiki/$1';

$wgDBtype = 'postgres';
$wgDBserver = 'db';
$wgDBport = 5432;
$wgDBname = 'mediawiki';
$wgDBuser = 'mediawiki';
$wgDBpassword = $secret('db-password');
$wgDBmwschema = 'mediawiki';

$wgSecretKey = $secret('session-key');
$wgMainCacheType = CACHE_ACCEL;
// Store sessions in the database, so that they survive a move.
$wgSessionCacheType = CACHE_DB;

$wgEnableUploads = true;
$wgUseImageMagick = true;
$wgImageMagickConvertCommand = '/usr/bin/convert';

// The container has no mail server.
$wgEnableEmail = false;
// Small jobs run after each request, so no cron job is needed.
$wgJobRunRate = 1;

wfLoadSkin('Vector');
