import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { readHaproxy } from '../../../../src/render/haproxy/checks.ts';
import { mergeHaproxy, parseHaproxy } from '../../../../src/render/haproxy/definition.ts';

const ssh = `{
  "ssh-config-name": {
    "frontend": { "mode": "tcp", "bind": ["*:2222"] },
    "backends": [{ "name": "ssh-service", "use_backend_option": "", "port": "22", "peer_port": "2222" }]
  }
}`;

/** Returns the JSON for one frontend with one backend, with some keys overridden. */
function definition(frontend: object, backend: object = {}): string {
  return JSON.stringify({
    x: {
      frontend: { mode: 'tcp', bind: ['*:2222'], ...frontend },
      backends: [{ name: 'b', port: 22, peer_port: 2222, ...backend }],
    },
  });
}

/** Returns the JSON for one backend with a rule in the shared frontend. */
function shared(option: string | undefined): string {
  return JSON.stringify({
    'http-in': { backends: [{ port: 80, peer_port: 80, use_backend_option: option }] },
  });
}

describe('parsing the HAPROXY of a service', () => {
  it('accepts JSON or YAML and numbers as strings, and treats empty values as absent', () => {
    const expected = {
      'ssh-config-name': {
        frontend: { mode: 'tcp', bind: ['*:2222'] },
        backends: [{ name: 'ssh-service', port: 22, peer_port: 2222 }],
      },
    };
    expect(parseHaproxy(ssh)).toEqual(expected);
    const yaml = `
ssh-config-name:
  frontend:
    mode: tcp
    bind: "*:2222"
    options:
  backends:
    - name: ssh-service
      port: 22
      peer_port: 2222
`;
    expect(parseHaproxy(yaml)).toEqual(expected);
    expect(parseHaproxy('')).toEqual({});
  });

  it.each([
    ['tabs', JSON.stringify(JSON.parse(ssh), null, '\t')],
    ['Windows line endings', JSON.stringify(JSON.parse(ssh), null, 2).replaceAll('\n', '\r\n')],
    ['escapes', ssh.replace('*:2222', '\\u002a:2222').replace('"tcp"', '"t\\u0063p"')],
    ['YAML document markers', `---\n${ssh}\n...\n`],
  ])('accepts JSON with %s', (_, source) => {
    expect(parseHaproxy(source)).toEqual(parseHaproxy(ssh));
  });

  it("accepts a port that lies between the node's reserved ports", () => {
    expect(parseHaproxy(definition({ bind: ['*:7754'] }))).toMatchObject({
      x: { frontend: { bind: ['*:7754'] } },
    });
  });

  it('supports YAML 1.1 merge keys and octal numbers, and numeric names', () => {
    const source = `
one: &common
  frontend: { mode: tcp, bind: ["*:2222"] }
  backends: [{ name: 5, port: 026, peer_port: 2222 }]
two:
  <<: *common
  backends: [{ name: c, port: 1, peer_port: 2 }]
`;
    expect(parseHaproxy(source)).toEqual({
      one: {
        frontend: { mode: 'tcp', bind: ['*:2222'] },
        backends: [{ name: '5', port: 22, peer_port: 2222 }],
      },
      two: { frontend: { mode: 'tcp', bind: ['*:2222'] }, backends: [{ name: 'c', port: 1, peer_port: 2 }] },
    });
    expect(parseHaproxy('# nothing yet\n')).toEqual({});
  });

  it('accepts built-in and custom frontends with options in one definition', () => {
    const part = parseHaproxy(`
http-in:
  backends:
    - name: another.example.com
      use_backend_option: "if { hdr(host) -i another.example.com }"
      port: 80
      peer_port: 80
ssh-config-name:
  frontend:
    mode: tcp
    bind:
      - "*:2222"
    options:
      - "option tcplog"
      - "timeout client 1h"
  backends:
    - name: ssh-service-wordpress2
      port: 22
      peer_port: 2222
      server_option: send-proxy
`);
    expect(Object.keys(part)).toEqual(['http-in', 'ssh-config-name']);
    expect(part['ssh-config-name']?.frontend?.options).toEqual(['option tcplog', 'timeout client 1h']);
  });

  it.each([
    ['{ "a": ', 'HAPROXY is not valid YAML or JSON'],
    ['- a', 'HAPROXY top level: '],
    ['x: { backends: [] }', 'HAPROXY x.backends: '],
    [definition({ mode: 'udp' }), 'HAPROXY x.frontend.mode: '],
    [definition({}, { port: 0 }), 'HAPROXY x.backends.0.port: must be a port from 1 to 65535'],
    [definition({}, { port: '22x' }), 'HAPROXY x.backends.0.port: must be a port from 1 to 65535'],
    [definition({}, { peer_port: undefined }), 'HAPROXY x.backends.0.peer_port: is required'],
    [definition({}, { name: 'a b' }), 'HAPROXY x.backends.0.name: a name must have'],
    [
      definition({}, { server_option: 'check\n  bind *:1' }),
      'x.backends.0.server_option: contains a line break',
    ],
    [
      definition({}, { use_backend_option: 'if a\r' }),
      'x.backends.0.use_backend_option: contains a line break',
    ],
    [definition({}, { options: ['backend other'] }), 'starts with "backend", which would open a new section'],
    [definition({ options: ['  GLOBAL'] }), 'starts with "GLOBAL", which would open a new section'],
    [definition({ options: ['"backend" x'] }), 'does not start with a keyword'],
    [definition({ options: ['\\x62ackend x'] }), 'does not start with a keyword'],
    [definition({ options: ['.if 1'] }), 'does not start with a keyword'],
    [definition({ options: ['bind *:443'] }), 'port 443 is reserved on the node for https-in'],
    [definition({ bind: [] }), 'HAPROXY x.frontend.bind: '],
    [definition({ bind: ['2222'] }), '"2222" is not of the form [address]:port[-port]'],
    [definition({ bind: ['/run/other/haproxy.sock'] }), 'is not of the form'],
    [
      definition({ bind: ['/run/covey/haproxy.sock'] }),
      'x.frontend.bind.0: refers to /run/covey, which is reserved for the node',
    ],
    [
      definition({}, { options: ['http-request set-map(/var/lib/covey/haproxy/domains.map) a node-b'] }),
      'x.backends.0.options.0: refers to /var/lib/covey, which is reserved for the node',
    ],
    [
      definition({}, { options: ['server x unix@/run/"covey"/haproxy.sock'] }),
      'x.backends.0.options.0: refers to /run/covey, which is reserved for the node',
    ],
    [
      definition({}, { server_option: 'ssl ca-file /var/lib/covey/x' }),
      'x.backends.0.server_option: refers to /var/lib/covey, which is reserved for the node',
    ],
    [definition({ bind: ['unix@x:80'] }), 'is not of the form'],
    [definition({ bind: ['*:70000'] }), '"*:70000" has an invalid port'],
    [definition({ bind: ['*:7000-7800'] }), 'port 7700 is reserved on the node for covey'],
    [definition({ bind: ['*:2222\nglobal'] }), 'contains a line break'],
    [shared(undefined), 'HAPROXY http-in.backends.0.use_backend_option: needs a condition'],
    [shared('# if { hdr(host) a }'), 'needs a condition'],
    [shared('if TRUE'), 'needs a condition'],
    [shared('if { hdr(host) a } or  { always_true }'), 'needs a condition'],
    [shared('unless FALSE'), 'needs a condition'],
  ])('rejects %s', (source, message) => {
    expect(() => parseHaproxy(source)).toThrow(message);
    expect(() => parseHaproxy(source)).toThrow(expect.objectContaining({ code: 'invalid' }));
  });

  it('accepts conditions that restrict the traffic', () => {
    for (const option of [
      'if { hdr(host) -i a } { path_beg /b }',
      'unless { src 10.0.0.0/8 }',
      'if a or b',
    ]) {
      expect(parseHaproxy(shared(option))['http-in']?.backends[0]?.use_backend_option).toBe(option);
    }
  });

  it('reports all errors at once', () => {
    expect(() => parseHaproxy(definition({ mode: 'x' }, { port: 'y' }))).toThrow(/frontend\.mode.*\n.*port/s);
  });

  it('requires ct in records and swarm keys, but no peer_port in swarm keys', () => {
    expect(() => readHaproxy(JSON.parse(definition({})))).toThrow('x.backends.0.ct: is required');
    expect(() => readHaproxy(JSON.parse(definition({})), 'swarm')).toThrow('x.backends.0.ct: is required');
    const swarm = readHaproxy(JSON.parse(definition({}, { ct: 'test', peer_port: undefined })), 'swarm');
    expect(swarm.x?.backends).toEqual([{ name: 'b', port: 22, ct: 'test' }]);
  });

  it.each([
    [{ options: ['http-request set-header X y\\'] }, 'options.0: ends with a backslash'],
    [{ server_option: 'check \\ ' }, 'server_option: ends with a backslash'],
    [{ options: ['errorfile 503 /run/co"v"ey/x'] }, 'options.0: refers to /run/covey'],
    [{ options: ['listen other'] }, 'options.0: starts with "listen", which would open a new section'],
    [{ ct: '__proto__' }, 'ct: a name must have'],
  ])('rejects %j even in a record, which may be older than the allowlist', (backend, message) => {
    const record = JSON.parse(definition({}, { ct: 'test', ...backend }));
    expect(() => readHaproxy(record)).toThrow(`HAPROXY x.backends.0.${message}`);
  });

  it('rejects any string that contains a line break or a NUL', async () => {
    await fc.assert(
      fc.property(
        fc.string(),
        fc.constantFrom('\n', '\r', '\0', '\u2028'),
        fc.string(),
        (before, end, after) => {
          for (const key of ['use_backend_option', 'server_option', 'name', 'ct']) {
            expect(() => parseHaproxy(definition({}, { [key]: before + end + after }))).toThrow('HAPROXY');
          }
          expect(() => parseHaproxy(definition({ options: [before + end + after] }))).toThrow('HAPROXY');
        },
      ),
    );
  });
});

describe("merging the HAPROXY of an app's services", () => {
  it('joins the same frontend of several services, without duplicates, in order, and fills in ct', () => {
    const one = parseHaproxy(
      definition({ bind: ['*:2222', '*:2223'], options: ['option tcplog'] }, { name: undefined }),
    );
    const two = parseHaproxy(
      definition({ bind: ['*:2224', '*:2222'], options: ['option tcplog', 'maxconn 5'] }),
    );
    expect(
      mergeHaproxy([
        { ct: 'web', part: one },
        { ct: 'db', part: two },
        { ct: 'db', part: two },
      ]),
    ).toEqual({
      x: {
        frontend: {
          mode: 'tcp',
          bind: ['*:2222', '*:2223', '*:2224'],
          options: ['option tcplog', 'maxconn 5'],
        },
        backends: [
          { port: 22, peer_port: 2222, ct: 'web' },
          { name: 'b', port: 22, peer_port: 2222, ct: 'db' },
        ],
      },
    });
  });

  it('joins a YAML and a JSON service in file order, including built-in frontends', () => {
    const yaml = parseHaproxy(`
http-in:
  frontend: { mode: http, bind: ["*:81"], options: [nothing of this counts] }
  backends:
    - { use_backend_option: "if { path_beg /a }", port: 80, peer_port: 80 }
x:
  frontend: { mode: tcp, bind: "*:2222", options: option tcplog }
  backends: [{ name: b, port: "22", peer_port: 2222 }]
`);
    const json = parseHaproxy(
      '{"x": {"backends": [{"name": "b", "port": 22, "peer_port": "2222"}, {"name": "c", "port": 1, "peer_port": 1}], ' +
        '"frontend": {"options": ["option tcplog", "maxconn 9"], "mode": "tcp", "bind": ["*:2223", "*:2222"]}}, ' +
        '"http-in": {"backends": [{"use_backend_option": "if { path_beg /b }", "port": 80, "peer_port": 80}]}}',
    );
    const merged = mergeHaproxy([
      { ct: 'one', part: yaml },
      { ct: 'one', part: json },
    ]);
    expect(Object.keys(merged)).toEqual(['http-in', 'x']);
    expect(merged['http-in']).toEqual({
      backends: [
        { use_backend_option: 'if { path_beg /a }', port: 80, peer_port: 80, ct: 'one' },
        { use_backend_option: 'if { path_beg /b }', port: 80, peer_port: 80, ct: 'one' },
      ],
    });
    expect(merged.x).toEqual({
      frontend: { mode: 'tcp', bind: ['*:2222', '*:2223'], options: ['option tcplog', 'maxconn 9'] },
      backends: [
        { name: 'b', port: 22, peer_port: 2222, ct: 'one' },
        { name: 'c', port: 1, peer_port: 1, ct: 'one' },
      ],
    });
  });

  it('overwrites a ct that a service sets', () => {
    const part = parseHaproxy(definition({}, { ct: 'elsewhere' }));
    expect(mergeHaproxy([{ ct: 'web', part }]).x?.backends[0]?.ct).toBe('web');
  });

  it("requires that one service declares the frontend's mode and bind", () => {
    const bare = parseHaproxy('x: { backends: [{ port: 1, peer_port: 1, name: c }] }');
    const merged = mergeHaproxy([
      { ct: 'a', part: bare },
      { ct: 'b', part: parseHaproxy(definition({})) },
    ]);
    expect(merged.x?.frontend).toEqual({ mode: 'tcp', bind: ['*:2222'] });
    expect(() => mergeHaproxy([{ ct: 'a', part: bare }])).toThrow('HAPROXY x.frontend.mode: is required');
    expect(() => readHaproxy({ x: { frontend: { mode: 'tcp' }, backends: bare.x?.backends } })).toThrow(
      'HAPROXY x.frontend.bind: is required',
    );
  });

  it('rejects services that disagree on the mode', () => {
    const [one, two] = ['tcp', 'http'].map((mode) => parseHaproxy(definition({ mode })));
    expect(() =>
      mergeHaproxy([
        { ct: 'a', part: one ?? {} },
        { ct: 'b', part: two ?? {} },
      ]),
    ).toThrow('HAPROXY x.frontend.mode: one service sets tcp and another sets http');
  });
});
