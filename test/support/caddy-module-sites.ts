/** Site bodies that covey's Caddy rejects, each with the subject of the error. */
export const sitesWithMissingModules: readonly [lines: string, subject: string][] = [
  ['handle /a {\n route {\n  rate_limit\n }\n}', '"rate_limit"'],
  ['reverse_proxy c:80 {\n handle_response {\n  replace a b\n }\n}', '"replace"'],
  ['@far not maxmind_geolocation {\n allow_countries FR\n}', '"maxmind_geolocation"'],
  ['@failed {\n not status 500\n}', 'the request matcher "status"'],
  ['tls {\n dns cloudflare token\n}', 'any provider for "dns"'],
  ['tls {\n issuer acme {\n  dns route53\n }\n}', 'any provider for "dns"'],
  ['tls {\n issuer zerossl key {\n  dns route53\n }\n}', 'any provider for "dns"'],
  ['encode /a/* gzip br', 'the encoder "br"'],
  ['encode {\n br 5\n}', 'the encoder "br"'],
  ['file_server {\n precompressed xz\n}', 'the compression format "xz"'],
  ['basic_auth /a scrypt {\n bob hash\n}', 'the hash algorithm "scrypt"'],
  [
    'php_fastcgi c:9000 {\n lb_policy cookie {\n  fallback sticky\n }\n}',
    'the load balancing policy "sticky"',
  ],
  ['log {\n format transform "{common_log}"\n}', 'the log format "transform"'],
  ['log {\n format filter {\n  wrap logfmt\n }\n}', 'the log format "logfmt"'],
  ['log {\n format filter {\n  fields {\n   uri mask\n  }\n }\n}', 'the log filter "mask"'],
];

/** Site bodies that resemble those above, but that covey's Caddy accepts. */
export const sitesWithShippedModules: readonly string[] = [
  'encode * {\n gzip 5\n minimum_length 100\n match {\n  status 200\n }\n}',
  'uri replace a b\nheader {\n rate_limit 5\n}\nvars {\n replace x\n}',
  'tls {\n alpn h2 dns\n}',
  '@a {\n vars status open\n}\n@b header status 1',
  'intercept {\n @failed status 500\n replace_status @failed 503\n}',
  'basic_auth bcrypt "my realm" {\n bob hash\n}',
  'log {\n format filter {\n  wrap json\n  uri query {\n   replace token x\n  }\n }\n}',
  'log {\n format append {\n  fields {\n   region west\n  }\n }\n}',
];
