import { describe, expect, it } from 'vitest';
import { readCaddyfile } from '../../../../src/render/caddyfile/app.ts';
import { joinCaddyfiles } from '../../../../src/render/caddyfile/transform.ts';

describe('the CADDYFILE of an app', () => {
  it('has no sites if it is empty', () => {
    expect(readCaddyfile(' \n')).toEqual({ snippets: [], sites: [] });
  });

  it.each([
    ['# nothing here', 'the file has no site address'],
    [
      '{\n email a@b.c\n}\na {\n}',
      'line 2, column 2: global options are not allowed because they would apply to all apps',
    ],
    ['a {\n bind 0.0.0.0\n}', 'line 2, column 2: "bind" is not allowed because covey sets it'],
    [
      '(s) {\n bind 0.0.0.0\n}\na {\n import s\n}',
      'line 2, column 2: "bind" is not allowed because covey sets it',
    ],
    ['a {\n import /etc/*.conf\n}', 'line 2, column 2: "import /etc/*.conf" refers to an undefined snippet'],
    [
      'a {\n handle {\n  import s\n }\n}\n(s) {\n}\nb {\n import t\n}',
      'line 9, column 2: "import t" refers to an undefined snippet',
    ],
    ['(s) {\n import s\n}\na {\n}', 'line 2, column 2: "import s" creates an import cycle'],
    ['a, http://b {\n}\nhttps://A {\n}', 'line 3, column 1: https://a is declared twice, first on line 1'],
    ['&(route) {\n}', 'named routes are not supported'],
    [
      'a {\n reverse_proxy unix//run/covey/caddy-admin.sock\n}',
      'contains a path that is reserved for the node',
    ],
    // Caddy expands environment variables before it tokenizes: `{$A}}` becomes a brace, `{$A:#}` a
    // comment.
    ['a {\n respond {$A}}\n}', 'line 2, column 10: "{$A}}" might not remain a single token'],
    ['a {\n handle {$A:#} {\n }\n}', 'line 2, column 9: "{$A:#}" might not remain a single token'],
    ['a {\n respond `{$A:"}`\n}', 'line 2, column 10: "{$A:"}" might not remain a single token'],
    ['a {\n respond {$A}\n}', 'line 2, column 10: "{$A}" might not remain a single token'],
    ['a {\n respond {$A}#x\n}', 'line 2, column 10: "{$A}#x" might not remain a single token'],
    ['a {\n respond "x\\{$A}"\n}', 'line 2, column 10: "x\\{$A}" might not remain a single token'],
    ['({$A:x}) {\n}\na {\n}', 'line 1, column 1: "({$A:x})" might not remain a single token'],
    // Caddy also expands import arguments before it matches braces.
    [
      '(s) {\n respond {args[0]}}\n}\na {\n import s ""\n}',
      'line 2, column 10: "{args[0]}}" could expand to a single brace',
    ],
    ['(s) {\n respond \\}\n}\na {\n import s\n}', 'line 2, column 10: "\\}" could expand to a single brace'],
    // Resources of the node or of other apps.
    ['a {\n import beta_master.22222/common\n}', 'refers to an undefined snippet'],
    [
      'a {\n respond {file./data/caddy/x.key}\n}',
      'line 2, column 10: "{file./data/caddy/x.key}" would expose a file',
    ],
    [
      'a {\n respond "x {env.TOKEN}"\n}',
      'line 2, column 10: "x {env.TOKEN}" would expose an environment variable',
    ],
    ['(s) {\n header X {env.A}\n}\na {\n}', 'line 2, column 11: "{env.A}" would expose'],
    ['a {\n root * /data\n file_server\n}', 'line 2, column 9: "/data" contains private files of the node'],
    ['a {\n root /\n file_server\n}', 'line 2, column 7: "/" contains private files'],
    ['a {\n root /run\n}', 'line 2, column 7: "/run" contains private files'],
    ['a {\n root /etc/covey\n}', 'line 2, column 7: "/etc/covey" contains private files'],
    ['a {\n root /proc/self\n}', 'line 2, column 7: "/proc/self" contains private files'],
    ['a {\n handle /x {\n file_server {\n root /srv/../config/caddy/\n}\n}\n}', 'line 4, column 7: "/srv/..'],
    [
      'a {\n tls /data/caddy/b.crt /data/caddy/b.key\n}',
      'line 2, column 6: "/data/caddy/b.crt" contains private files',
    ],
    ['a {\n log {\n output file /config/caddy/autosave.json\n}\n}', 'line 3, column 14: "/config/caddy'],
    ['a {\n log {\n hostnames A b\n}\n}', 'line 3, column 14: "b" is not a host of this CADDYFILE'],
    [':80 {\n}', 'matches every host'],
    ['{$HOST} {\n}', 'contains a placeholder'],
  ])('is rejected with line and column: %j', (text, message) => {
    expect(() => readCaddyfile(text)).toThrow(message);
    expect(() => readCaddyfile(text)).toThrow(/^CADDYFILE line \d+, column \d+: /);
  });
});

it.each([
  'a {\n root * /data/site\n php_fastcgi c:9000 {\n  root /\n }\n}',
  'a {\n root /\n}'.replace('root /', 'fastcgi / c:9000 php {\n  root /\n }'),
  'a {\n @data path /data/* /config/caddy\n respond @data "{http.request.uri} {vars.x}"\n}',
  'a {\n tls /srv/a.crt /srv/a.key\n}',
])('accepts paths and placeholders that do not expose the node: %j', (text) => {
  expect(() => readCaddyfile(text)).not.toThrow();
});

describe('joining the CADDYFILEs of several services', () => {
  it('returns a single file unchanged', () => {
    expect(joinCaddyfiles(['', 'a\ngzip\n'])).toBe('a\ngzip\n');
    expect(joinCaddyfiles([])).toBe('');
  });

  it('converts the files to one Caddy 2 file, renames snippets and loggers, and rejects duplicate addresses', () => {
    const joined = joinCaddyfiles([
      'http://a\nproxy / c:80',
      '(s) {\n respond x\n}\nb {\n import s\n}',
      '(s) {\n respond y\n}\nc {\n redir https://b\n import s\n}',
    ]);
    expect(joined).toBe(`# caddy v2
(s-2) {
    respond x
}

(s-3) {
    respond y
}

http://a {
    reverse_proxy c:80 {
    }
    handle_errors {
        respond "{http.error.status_code} {http.error.status_text}"
    }
}

b {
    import s-2
}

c {
    redir https://b
    import s-3
}
`);
    const named = '(s) {\n import {args[0]}\n}\n(t) {\n respond t\n}\nd {\n import s t\n}';
    expect(joinCaddyfiles(['e {\n}', named])).toContain('d {\n    respond t\n}');
    const log = (host: string) => `${host} {\n log mine {\n  output discard\n }\n log_name mine\n}`;
    const names = joinCaddyfiles([log('a'), log('b')]).match(/mine-\d/g);
    expect(names).toEqual(['mine-1', 'mine-1', 'mine-2', 'mine-2']);
    expect(() => joinCaddyfiles(['a {\n}', 'https://a {\n}'])).toThrow('https://a is declared twice');
  });
});
