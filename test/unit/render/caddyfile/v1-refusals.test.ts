import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { siteAddresses, urlsOfSiteAddresses } from '../../../../src/render/caddyfile/address.ts';
import { readCaddyfile } from '../../../../src/render/caddyfile/app.ts';
import { parseCaddyfile } from '../../../../src/render/caddyfile/parser.ts';
import { printCaddyfile } from '../../../../src/render/caddyfile/printer.ts';
import { detectCaddyfileSyntax } from '../../../../src/render/caddyfile/syntax.ts';
import { convert } from './v1-convert.ts';

describe('syntax detection', () => {
  it.each([
    ['http://a {\n proxy / b:80\n}', 'v1'],
    ['http://a {\n gzip\n}', 'v1'],
    ['a {\n tls self_signed\n}', 'v1'],
    ['a {\n log / stdout "x"\n}', 'v1'],
    ['a {\n redir 301 {\n /a /b\n}\n}', 'v1'],
    ['a {\n basicauth / user pass\n}', 'v1'],
    ['a {\n basicauth user pass {\n realm x\n /y\n}\n}', 'v1'],
    ['a {\n basicauth bcrypt realm {\n user $2a$hash\n}\n}', 'v2'],
    ['a {\n reverse_proxy b:80\n}', 'v2'],
    ['a {\n redir https://b{uri}\n}', 'v2'],
    ['a {\n redir https://b/?from={uri_escaped}\n}', 'v1'],
    ['a {\n redir / https://b\n}', 'v1'],
    ['a {\n redir / /app\n reverse_proxy b:80\n}', 'v2'],
    ['a {\n root /srv/docs\n}', 'v1'],
    ['a {\n root /srv/docs\n header / X-A b\n tls a@b.c\n}', 'v1'],
    ['a {\n header / X-A b\n}', 'v1'],
    ['a {\n root * /srv/docs\n}', 'v2'],
    ['a {\n tls internal\n redir / https://b\n}', 'v2'],
    ['a {\n tls {\n issuer acme\n}\n redir / https://b\n}', 'v2'],
    ['a {\n log {\n output discard\n}\n redir / https://b\n}', 'v2'],
    ['a {\n header / ?X-A b\n}', 'v2'],
    ['a {\n redir / https://b permanent\n}', 'v2'],
    ['a {\n header @x X-A b\n redir / https://b\n}', 'v2'],
    ['a {\n root /srv/docs\n tls {\n protocols tls1.2\n}\n}', 'v1'],
    ['a {\n root /srv/docs\n file_server\n}', 'v2'],
    ['a {\n root /srv/docs\n}\nb {\n respond x\n}', 'v2'],
    ['a {\n rewrite ^/a(.*) /b{1}\n}', 'v1'],
    ['a {\n rewrite /a /b\n reverse_proxy b:80\n}', 'v2'],
    ['(s) {\n root /srv\n}\na {\n import s\n}', 'v1'],
    ['a {\n handle /x {\n proxy / y\n}\n}', 'v2'],
    ['a {\n log {\n output stdout\n}\n}', 'v2'],
    ['(s) {\n gzip\n}\na {\n import s\n}', 'v1'],
    ['(s) {\n index start.html\n}\na {\n root * /srv\n file_server {\n  import s\n }\n}', 'v2'],
    ['(s) {\n rewrite {args[0]} /b\n}\na {\n import s /a\n reverse_proxy b:80\n}', 'v2'],
    ['(s) {\n a {\n  root /srv/docs\n }\n}\nimport s', 'v1'],
    ['# caddy v1\na {\n root /srv\n}', 'v1'],
    ['\n  #caddy V1 \na {\n}', 'v1'],
    ['# caddy v2\na {\n gzip\n}', 'v2'],
    ['a {\n # caddy v1\n}', 'v2'],
  ])('detects %j as %s', (text, expected) => {
    expect(detectCaddyfileSyntax(parseCaddyfile(text), text)).toBe(expected);
  });
});

describe('the Caddy 1 conversion', () => {
  it.each([
    ['proxy /', 'line 3, column 1: "proxy" needs a path and at least one upstream'],
    ['proxy / c:80 {\n  quic\n}', 'line 4, column 3: "quic" is not supported in a Caddy 1 "proxy" block'],
    ['proxy / ftp://c', 'line 3, column 9: the upstream "ftp://c" must be an http:// or https:// URL'],
    ['proxy / c:80/a d:80/b', 'all upstreams of a "proxy" must have the same path'],
    [
      'proxy / c {\n header_upstream X {mitm}\n}',
      'line 4, column 20: the Caddy 1 placeholder {mitm} has no equivalent',
    ],
    ['redir', '"redir " is not valid (expected redir TO or redir FROM TO'],
    ['limits', 'line 3, column 1: "limits" needs one size, or a block'],
    ['limits 10tb', 'line 3, column 8: "10tb" is not a valid size'],
    ['limits {\n body /a 0\n}', 'line 4, column 10: "0" is not a valid size'],
    ['limits {\n headers 10kb\n}', 'line 4, column 2: each line in a "limits" block must be'],
    ['request_id X-Id', '"request_id" with a header name is not supported'],
    ['redir a b c', '"redir a b c" is not valid'],
    ['redir {\n if {path} like /a\n /b /c\n}', 'line 4, column 12: "like" is not an operator of "if"'],
    ['redir {\n if {path} is\n /b /c\n}', 'line 4, column 2: "if" needs three arguments'],
    ['redir {\n if_op xor\n /b /c\n}', '"if_op" must be `and` or `or`'],
    ['redir /a /b 306', '"redir /a /b 306" is not valid'],
    ['proxy / c {\n policy fair\n}', 'line 4, column 2: "policy" must be one of'],
    ['proxy / c {\n policy header\n}', '"policy" must be one of'],
    ['proxy / c {\n max_fails none\n}', 'line 4, column 12: "none" must be an integer'],
    ['proxy / c {\n fail_timeout\n}', '"fail_timeout" needs one value'],
    [
      'proxy / c {\n ca_certificates /a.pem\n}',
      'line 4, column 2: "ca_certificates" is not supported in a Caddy 1 "proxy"',
    ],
    ['proxy / srv://c', 'the upstream "srv://c" must be an http:// or https:// URL'],
    ['proxy / http://u:p@c', 'an upstream with a user'],
    ['proxy api c', 'line 3, column 7: the path "api" does not start with "/"'],
    ['proxy /*.php c', 'contains a character that has a special meaning in Caddy 2 paths'],
    ['rewrite /a', 'a "rewrite" block needs a "to" line'],
    ['rewrite /a {\n to /b\n status 4\n}', 'line 5, column 2: "status" is not valid in a "rewrite" block'],
    ['rewrite /a {\n r ^b|^c\n to /b\n}', 'line 4, column 4: the pattern "^b|^c" cannot be combined'],
    ['rewrite {\n ext html\n to /b\n}', 'line 4, column 6: "html" in "ext" is not a file extension'],
    ['fastcgi / c:9000 ruby', 'line 3, column 18: "ruby" is not a preset of "fastcgi" (expected php)'],
    [
      'fastcgi / c:9000 php {\n pool 3\n}',
      'line 4, column 2: "pool" with 1 argument is not supported in a Caddy 1 "fastcgi"',
    ],
    [
      'fastcgi / c:9000 php {\n index a.html\n}',
      'the index file "a.html" does not contain the split string ".php"',
    ],
    ['fastcgi / srv://c php', 'must be host:port or unix:/path'],
    ['basicauth joe secret', 'line 3, column 1: "basicauth" needs at least one path'],
    ['basicauth / joe htpasswd=x', 'line 3, column 17: "basicauth" with an htpasswd file'],
    [`basicauth / joe ${'x'.repeat(73)}`, '"basicauth" needs a user name and a password of 1 to 72 bytes'],
    ['basicauth /a joe x\nbasicauth / joe y', '"basicauth" has two passwords for "joe"'],
    ['header /', '"header" needs a path'],
    ['header / X', 'each "header" rule must be NAME VALUE'],
    ['header / "a b" c', 'is not a valid header name'],
    ['mime txt text/plain', '"txt" in "mime" is not a file extension'],
    ['status 600 /a', '"600" is not a valid status code'],
    ['status 404', '"status" needs a code and a path'],
    ['ext', '"ext" needs an extension'],
    ['internal', '"internal" needs one path'],
    ['gzip {\n quality 3\n}', 'line 4, column 2: "quality" is not valid in a "gzip" block'],
    ['gzip {\n not raw\n}', 'line 4, column 6: the path "raw" does not start'],
    ['timeouts soon', '"soon" is not a valid duration'],
    ['timeouts {\n sleep 5\n}', '"sleep" is not valid in a "timeouts" block'],
    ['tls {\n dns x\n}', 'a Caddy 1 "tls" is supported only with one or two arguments and no block'],
    ['errors {\n four x\n}', '"four" in "errors" must be an error status code'],
    ['proxy / c {\n except\n}', '"except" needs a path'],
    ['proxy / c {\n header_upstream X\n}', '"header_upstream" needs a name and a value, or -NAME'],
    ['proxy / c {\n header_upstream +X a b\n}', 'cannot have a replacement'],
    ['proxy / c {\n keepalive\n}', '"keepalive" needs one number'],
    ['proxy / c {\n timeout\n}', '"timeout" needs one duration'],
    ['proxy / c {\n upstream\n}', '"upstream" needs one address'],
    ['fastcgi / c:9000 {\n ext\n}', '"ext" needs one extension'],
    ['fastcgi / c:9000 {\n split\n}', '"split" needs one string'],
    ['mime .webp', '".webp" needs exactly one MIME type, as in `mime .webp image/webp`'],
    ['basicauth /', '"basicauth" needs PATH USER PASSWORD, or USER PASSWORD and a block of paths'],
    ['basicauth joe x {\n /a /b\n}', 'each line in a "basicauth" block must be a path or `realm NAME`'],
    ['errors a b', '"errors" accepts only one argument and a block'],
    ['gzip on', '"gzip" accepts a block but no arguments'],
    ['gzip {\n level\n}', '"level" needs a number from 1 to 9'],
    ['gzip {\n min_length\n}', '"min_length" needs a number of bytes'],
    ['timeouts', '"timeouts" needs one duration, or a block'],
    ['redir /a {\n /b /c\n}', 'a "redir" with a block accepts only a status code'],
    ['rewrite /a /b {\n to /c\n}', 'a "rewrite" with a block accepts only one path'],
    ['markdown', 'line 3, column 1: the Caddy 1 directive "markdown" is not supported'],
  ])('rejects %j with line and column', (lines, message) => {
    expect(() => convert(lines)).toThrow(message);
    expect(() => convert(lines)).toThrow(/^CADDYFILE line \d+, column \d+: /);
  });

  it('rejects "tls off" if the address is not plain HTTP', () => {
    expect(() => readCaddyfile('a.example.com {\n tls off\n}')).toThrow(
      'line 2, column 2: "tls off" needs http:// in front of "a.example.com"',
    );
  });

  it('expands snippets at any nesting level', () => {
    const text =
      '(h) {\n transparent\n}\n(t) {\n timeouts 9s\n gzip\n}\nhttp://a {\n import t\n proxy / c:80 {\n import h\n}\n}';
    expect(printCaddyfile(readCaddyfile(text))).toBe(`http://a {
    encode zstd gzip
    reverse_proxy c:80 {
        header_up X-Forwarded-Port {http.request.local.port}
        transport http {
            response_header_timeout 9s
        }
    }
    handle_errors {
        respond "{http.error.status_code} {http.error.status_text}"
    }
}
`);
  });

  it('produces the same hash only for the same password on the same site', () => {
    const hash = (text: string) => /\$2b\$\S+/.exec(printCaddyfile(readCaddyfile(text)))?.[0];
    const first = hash('http://a {\n basicauth / joe secret\n}');
    expect(first).toMatch(/^\$2b\$10\$.{53}$/);
    expect(hash('http://a, http://b {\n basicauth / joe secret\n}')).toBe(first);
    expect(hash('http://c {\n basicauth / joe secret\n}')).not.toBe(first);
    expect(hash('http://a {\n basicauth / joe other\n}')).not.toBe(first);
  });

  it('never shows a password in an error', () => {
    expect(() => convert('basicauth joe hunter2')).toThrow(/^(?!.*hunter2)/);
    expect(() => convert('basicauth /a joe hunter2 more')).toThrow(/^(?!.*hunter2)/);
  });

  it('creates a separate site for each path in the addresses', () => {
    const text = 'http://a, http://a/shop, http://b {\n proxy / c\n}';
    const file = readCaddyfile(text);
    expect(printCaddyfile(file)).toBe(`http://a {
    reverse_proxy c:80 {
    }
    handle_errors {
        respond "{http.error.status_code} {http.error.status_text}"
    }
}

http://a/shop* {
    route {
        uri path_regexp ^/shop/? /
        reverse_proxy c:80 {
        }
    }
    handle_errors {
        respond "{http.error.status_code} {http.error.status_text}"
    }
}

http://b {
    reverse_proxy c:80 {
    }
    handle_errors {
        respond "{http.error.status_code} {http.error.status_text}"
    }
}
`);
    expect(urlsOfSiteAddresses(siteAddresses(file))).toEqual(['http://a', 'http://a/shop', 'http://b']);
    expect(() => readCaddyfile('# caddy v1\nhttp://a/x* {\n}')).toThrow('line 2, column 1: the path "/x*"');
  });

  const optional = <T>(value: T) => fc.option(fc.constant(value), { nil: undefined });

  const path = fc.constantFrom('/', '/a', '/b/c', '/D/');

  const lines = fc.oneof(
    fc
      .tuple(
        path,
        fc.uniqueArray(fc.constantFrom('c', 'd:81', 'e:82'), { minLength: 1 }),
        optional(' {\n without /a\n transparent\n except /x\n}'),
      )
      .map(([from, to, block]) => `proxy ${from} ${to.join(' ')}${block ?? ''}`),
    path.map((from) => `redir ${from} /to{uri} 302`),
    fc
      .tuple(path, optional('if {>X} has "y z"\n'))
      .map(([base, test]) => `rewrite ${base} {\n${test ?? ''}r x(.)\nto {path} /{1}\n}`),
    path.map((from) => `fastcgi ${from} php:9000 php`),
    path.map((from) => `header ${from} {\n-Server\nX-A "b c"\n}`),
    path.map((from) => `status 404 ${from}`),
    path.map((from) => `internal ${from}`),
    fc.constantFrom(
      'gzip',
      'ext .html',
      'mime .x a/b',
      'root /srv/x',
      'errors {\n404 x.html\n}',
      'log',
      'timeouts 3s',
      'tls self_signed',
    ),
  );

  it('produces a valid Caddy 2 file with a catch-all handler for any site', async () => {
    await fc.assert(
      fc.property(fc.array(lines, { maxLength: 8 }), (site) => {
        const printed = printCaddyfile(
          readCaddyfile(`# caddy v1\nhttp://a, https://a {\n${site.join('\n')}\n}`),
        );
        expect(printCaddyfile(readCaddyfile(`# caddy v2\n${printed}`))).toBe(printed);
        // Some handler must respond to the requests that nothing else matches.
        expect(printed).toMatch(
          /error 404|file_server|reverse_proxy c|reverse_proxy d|reverse_proxy e|redir \*|handle \{/,
        );
      }),
    );
  });
});
