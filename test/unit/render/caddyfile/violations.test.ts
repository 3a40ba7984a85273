import { describe, expect, it } from 'vitest';
import { caddyfileProblems, caddyfileViolations } from '../../../../src/render/caddyfile/problems.ts';

const site = (lines: string) => `a.example.com {\n${lines}\n}`;

/** Lines that could reach the node or another app, each with the start of its error. */
const violations: Record<string, [lines: string, error: string][]> = {
  'access to sockets and the local machine': [
    [
      'reverse_proxy unix//run//covey/caddy-admin.sock',
      '2, column 15: "unix//run//covey/caddy-admin.sock" is not the address',
    ],
    ['reverse_proxy unix//run/./covey/caddy-admin.sock', '2, column 15'],
    ['reverse_proxy UNIX//run/php.sock', '2, column 15'],
    ['reverse_proxy unix+h2c//run/php.sock', '2, column 15'],
    ['reverse_proxy fd/3', '2, column 15'],
    ['reverse_proxy unix//srv/../run//covey-x/y', '2, column 15'],
    ['reverse_proxy unix//run/php/../covey-x/y', '2, column 15'],
    ['reverse_proxy unix//data/caddy/x', '2, column 15'],
    ['reverse_proxy "unix//var/../run//covey/x"', '2, column 15'],
    ['reverse_proxy <<E\n unix//run/x\n E', '2, column 15'],
    ['reverse_proxy \\\n unix//run/x', '3, column 2'],
    ['reverse_proxy {\n to c:80 unix//run/x\n}', '3, column 10'],
    ['reverse_proxy {\n to /run/x.sock\n}', '3, column 5'],
    ['reverse_proxy c:80 {\n max_fails 1 to unix//run/x\n}', '3, column 17'],
    ['reverse_proxy c:80 {\n health_upstream unix//run/x\n}', '3, column 18'],
    ['php_fastcgi c:9000 {\n root /x to unix//run/x\n}', '3, column 13'],
    ['forward_auth unix//run/x {\n uri /\n}', '2, column 14'],
    ['forward_auth c:80 {\n uri / to unix//run/x\n}', '3, column 11'],
    ['forward_auth c:80 {\n uri /\n copy_headers {\n  unix//run/x\n }\n}', '5, column 3'],
    ['handle_errors {\n reverse_proxy unix//run/x\n}', '3, column 16'],
    ['reverse_proxy c:80 {\n handle_response {\n  reverse_proxy unix//run/x\n }\n}', '4, column 17'],
    ['intercept {\n handle_response {\n  reverse_proxy unix//run/x\n }\n}', '4, column 17'],
    ['reverse_proxy localhost:2019', '2, column 15: "localhost:2019" is not the address'],
    ['reverse_proxy LocalHost.:2019', '2, column 15'],
    ['reverse_proxy 127.0.0.1:2019', '2, column 15'],
    ['reverse_proxy 127.1:2019', '2, column 15'],
    ['reverse_proxy 0x7f.1:2019', '2, column 15'],
    ['reverse_proxy 2130706433:2019', '2, column 15'],
    ['reverse_proxy 0:2019', '2, column 15'],
    ['reverse_proxy :2019', '2, column 15'],
    ['reverse_proxy http://[::1]:2019', '2, column 15'],
    ['reverse_proxy [0:0::1]:2019', '2, column 15'],
    ['reverse_proxy [::ffff:127.0.0.1]:2019', '2, column 15'],
    ['reverse_proxy 169.254.169.254', '2, column 15'],
    ['reverse_proxy [fd00:ec2:0::254]', '2, column 15'],
    ['reverse_proxy Metadata.google.internal.', '2, column 15'],
    [
      'reverse_proxy c:80 {\n transport http {\n  forward_proxy_url http://127.0.0.1:2019\n }\n}',
      '4, column 21',
    ],
    ['reverse_proxy c:80 {\n transport http {\n  network_proxy url http://a@127.1\n }\n}', '4, column 21'],
    ['reverse_proxy {\n dynamic a localhost 2019\n}', '3, column 12'],
    ['log {\n output net unix//run/x\n}', '3, column 13'],
    ['log {\n level INFO output net unix//run/x\n}', '3, column 24'],
  ],
  'addresses and paths that a client can choose': [
    ['reverse_proxy {query.to}', '2, column 15: "{query.to}" lets a client choose the address'],
    ['reverse_proxy {header.X-To}:80', '2, column 15'],
    ['reverse_proxy c{path}:80', '2, column 15'],
    ['vars to {query.to}\nreverse_proxy {vars.to}', '3, column 15'],
    ['map {path} {to} {\n /a c:80\n ~(.*) $1\n}\nreverse_proxy {to}', '6, column 15'],
    ['map {host} {to} {\n default unix//run/x\n}\nreverse_proxy {to}', '5, column 15'],
    ['map {host} {path} {\n default c\n}\nreverse_proxy {path}', '5, column 15'],
    ['map {host} {to} {\n default {to}\n}\nreverse_proxy {to}', '5, column 15'],
    ['request_header Host {query.to}\nreverse_proxy {host}:80', '3, column 15'],
    ['request_header "+Ho\u017Ft" {query.to}\nroot * /srv/{host}', '3, column 8'],
    ['root * {query.dir}', '2, column 8: "{query.dir}" lets a client choose the path'],
    ['root * /srv/{query.dir}', '2, column 8'],
    ['root * /srv/{http.request.uri.path}', '2, column 8'],
  ],
  'access to files of the node': [
    ['root * ../data/caddy', '2, column 8: "../data/caddy" is outside the allowed directories'],
    ['root * /srv/../data/caddy', '2, column 8'],
    ['root * //data//caddy', '2, column 8'],
    ['root * /data/./caddy/', '2, column 8'],
    ['root * /data/site/../caddy', '2, column 8'],
    ['root /etc', '2, column 6'],
    ['root /root', '2, column 6'],
    ['root /var/run/covey-x', '2, column 6'],
    ['root /var/lib/covey/haproxy', '2, column 6'],
    ['root /config/./caddy', '2, column 6'],
    ['root /certs', '2, column 6'],
    ['root /deploy/other', '2, column 6'],
    ['root * .. ', '2, column 8'],
    ['root * /srv/*/x', '2, column 8'],
    ['root "/run/secrets"', '2, column 6'],
    ['vars root /etc', '2, column 11'],
    ['vars {\n root /etc\n}', '3, column 7'],
    ['vars r{query.x} /etc', '2, column 6'],
    [
      'vars {\n covey_upstream unix//run/x\n}',
      '3, column 2: "covey_upstream" is not an allowed variable name',
    ],
    ['file_server {\n root /etc\n}', '3, column 7'],
    ['file_server {\n index a root /etc\n}', '3, column 15'],
    ['file_server {\n browse /srv/x.html\n}', '3, column 9: the template "/srv/x.html" could read'],
    [
      'file_server {\n etag_file_extensions /../../data/x\n}',
      '3, column 23: "/../../data/x" is not a valid file extension',
    ],
    ['@x file {\n root /etc\n try_files {path}\n}', '3, column 7'],
    ['@x {\n not {\n  file {\n   root /etc\n  }\n }\n}', '5, column 9'],
    [
      "@x `file({'root': '/etc', 'try_files': ['{path}']})`",
      '2, column 4: this expression could set the directory',
    ],
    ["@x `file({'ro' + 'ot': '/etc'})`", '2, column 4'],
    ["@x expression `file({'RO\\x4ft': '/etc'})`", '2, column 15'],
    ["@x `ph(req, 'fi' + 'le./etc/passwd') == ''`", '2, column 4: this expression calls "ph"'],
    ["@x `ph //\n (req, 'x') == ''`", '2, column 4'],
    [
      "@x `vars({'{fi' + 'le./etc/passwd}': 'x'})`",
      '2, column 4: this expression contains a string with an incomplete placeholder',
    ],
    ["@x `vars({'\\x7bfile./etc/passwd}': 'x'})`", '2, column 4: "{file./etc/passwd}" would expose a file'],
    ['tls ../data/caddy/b.crt ../data/caddy/b.key', '2, column 5'],
    ['tls {\n load /srv\n}', '3, column 2: "load" is not allowed because it could access'],
    ['tls {\n alpn h2 load /srv\n}', '3, column 10'],
    ['tls {\n ca_root /run/covey\n}', '3, column 10'],
    ['tls {\n ca_root /etc/passwd\n}', '3, column 10'],
    ['tls {\n insecure_secrets_log /srv/x\n}', '3, column 2'],
    ['tls {\n issuer acme {\n  trusted_roots /etc/passwd\n }\n}', '4, column 17'],
    ['tls {\n client_auth {\n  trust_pool file /etc/passwd\n }\n}', '4, column 19'],
    ['tls {\n client_auth {\n  trust_pool storage {\n   keys x\n  }\n }\n}', '4, column 14'],
    ['tls {\n client_auth {\n  trusted_ca_cert_file /etc/passwd\n }\n}', '4, column 24'],
    ['tls {\n client_auth {\n  verifier leaf {\n   folder /etc\n  }\n }\n}', '5, column 11'],
    ['tls {\n get_certificate http http://127.0.0.1/x\n}', '3, column 23'],
    ['tls {\n get_certificate tailscale\n}', '3, column 18'],
    ['reverse_proxy c {\n transport http {\n  tls_client_auth /etc/a /etc/b\n }\n}', '4, column 19'],
    ['reverse_proxy c {\n transport http {\n  tls_client_auth other.example.com\n }\n}', '4, column 19'],
    ['reverse_proxy c {\n transport http {\n  tls_trust_pool file /etc/passwd\n }\n}', '4, column 23'],
    ['log {\n output file /srv/../config/caddy/x.log\n}', '3, column 14'],
    ['log {\n output file /srv/site/index.html\n}', '3, column 14'],
    ['log {\n output file ../etc/x.log\n}', '3, column 14'],
    ['log {\n output file /data/logs/../caddy/x.log\n}', '3, column 14'],
    ['respond "{$HOME}x"', '2, column 9: "{$HOME}x" would expose an environment variable'],
    ['respond "{fi{$NOT_SET}le./etc/passwd}"', '2, column 9'],
  ],
  'directives that are unknown or affect all apps': [
    [
      'acme_server',
      '2, column 1: "acme_server" is not allowed because it could access resources outside the app. Run the CA',
    ],
    [
      'templates',
      '2, column 1: "templates" is not allowed because it could access resources outside the app. Render the pages',
    ],
    ['handle {\n route {\n  templates\n }\n}', '4, column 3'],
    ['fs other', '2, column 1'],
    ['invoke covey-aside', '2, column 1: "invoke" is not allowed because it could access'],
    ['handle {\n bind 0.0.0.0\n}', '3, column 2'],
    ['Reverse_Proxy c:80', '2, column 1: "Reverse_Proxy" is unknown or not allowed'],
    ['constructor x', '2, column 1: "constructor" is unknown or not allowed'],
    ['@x constructor x', '2, column 4'],
    ['method GET {\n respond y\n}', '2, column 1: "method" does not accept a block'],
  ],
};

/** Returns all errors that prevent a deploy of the text. */
const errorsOf = (text: string) => [...caddyfileProblems(text), ...caddyfileViolations(text)];

describe.each(Object.entries(violations))('%s', (_, rows) => {
  it.each(rows)('rejects %j', (lines, error) => {
    expect(errorsOf(site(lines))[0]).toContain(`CADDYFILE line ${error}`);
  });
});

it.each<[lines: string, isAllowed: boolean]>([
  ['reverse_proxy 192.0.2.7:8123', true],
  ['reverse_proxy 192.0.2.7', true],
  ['reverse_proxy 192.0.2.8:8500', true],
  ['reverse_proxy 192.0.2.7:8500', false],
  ['reverse_proxy 192.0.519:8500', false],
  ['reverse_proxy 192.0.2.7:8000-9000', false],
  ['reverse_proxy c:80 {\n transport http {\n  network_proxy url http://a@192.0.2.7:1080/\n }\n}', false],
  ['log {\n output net udp/192.0.2.7:8301\n}', false],
])("allows a node's ports as upstreams, except those that trust every connection: %j", (lines, isAllowed) => {
  expect(caddyfileViolations(site(lines), ['192.0.2.7'])).toHaveLength(isAllowed ? 0 : 1);
});

describe('the allowlist', () => {
  it.each([
    [
      "a snippet's arguments",
      '(s) {\n reverse_proxy {args[0]}\n}\na {\n import s unix//run/x\n}',
      '2, column 16',
    ],
    [
      'the block of an import',
      '(s) {\n reverse_proxy {\n  {block}\n }\n}\na {\n import s {\n  to fd/3\n }\n}',
      '8, column 6',
    ],
    ['a Caddy 1 proxy', '# caddy v1\na {\n proxy / unix:/run/x\n}', '3, column 10'],
    ['a Caddy 1 fastcgi', '# caddy v1\na {\n fastcgi / unix:/run/x php\n}', '3, column 12'],
    ['a Caddy 1 root', '# caddy v1\na {\n root ../data/caddy\n}', '3, column 7'],
    ['Caddy 1 certificates', '# caddy v1\na {\n tls ../data/caddy/a ../data/caddy/b\n}', '3, column 6'],
    [
      'the substitute characters for braces',
      'a {\n respond "x\uFDD0file./etc/passwd\uFDD1"\n}',
      '2, column 10',
    ],
  ])('cannot be bypassed with %s', (_, text, error) => {
    expect(errorsOf(text)[0]).toContain(`CADDYFILE line ${error}: `);
  });

  it('reports each violation once, with an alternative', () => {
    const text =
      '(s) {\n templates\n}\na {\n import s\n handle {\n  import s\n  acme_server\n }\n tls {\n  load x\n }\n}';
    expect(errorsOf(text)).toEqual([
      expect.stringMatching(/^CADDYFILE line 2, column 2: "templates" .*\. Render the pages in a container/),
      expect.stringMatching(/^CADDYFILE line 8, column 3: "acme_server" .*\. Run the CA/),
      expect.stringMatching(
        /^CADDYFILE line 11, column 3: "load" .*\. Specify the files with `tls CERTIFICATE KEY`/,
      ),
    ]);
  });
});
