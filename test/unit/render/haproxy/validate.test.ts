import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { readHaproxy } from '../../../../src/render/haproxy/checks.ts';
import { haproxyViolations, mergeHaproxy, parseHaproxy } from '../../../../src/render/haproxy/definition.ts';
import type { HaproxyBackend } from '../../../../src/render/haproxy/sections.ts';
import { splitHaproxyWords } from '../../../../src/render/haproxy/words.ts';
import { forbiddenLines } from './forbidden-lines.ts';
import { backendLines, checkLines, frontendLines } from './ordinary.ts';

const definition = (backend: Partial<HaproxyBackend>, frontend: object = {}) => ({
  shop: {
    frontend: { mode: 'tcp', bind: ['*:2222'], ...frontend },
    backends: [{ name: 'shop', port: 22, peer_port: 2222, ...backend }],
  },
});
const deployed = (input: object, ct = 'shop-web-1') =>
  mergeHaproxy([{ ct, part: parseHaproxy(JSON.stringify(input)) }]);

describe('validating the HAPROXY of a new commit', () => {
  it.each([...frontendLines, ...backendLines, ...checkLines])('accepts %s', (line) => {
    deployed(definition({ options: [line] }));
  });

  it.each(forbiddenLines)('rejects %s', (line, error) => {
    expect(() => deployed(definition({ options: [line] }))).toThrow(error);
    expect(() => deployed(definition({}, { options: [line] }))).toThrow(error);
  });

  it('rejects the forbidden lines in any quoted or escaped spelling', async () => {
    const spelled = (word: string, spellings: readonly number[]) =>
      [...word]
        .map((char, at) => {
          const spelling = spellings[at % spellings.length] ?? 0;
          if (spelling === 0 && /[\w.:/@-]/.test(char)) return char;
          if (spelling === 1 && char !== "'") return `'${char}'`;
          return `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`;
        })
        .join('');
    const lines = forbiddenLines.flatMap(([line]) =>
      /"[^"]*\$/.test(line) ? [] : [splitHaproxyWords(line)],
    );
    await fc.assert(
      fc.property(
        fc.constantFrom(...lines),
        fc.array(fc.nat(2), { minLength: 1 }),
        ([first = '', ...rest], spellings) => {
          const line = [first, ...rest.map((word) => spelled(word, spellings))].join('  ');
          expect(splitHaproxyWords(line)).toEqual([first, ...rest]);
          expect(() => deployed(definition({ options: [line] }))).toThrow('HAPROXY');
        },
      ),
      { numRuns: 300 },
    );
  });

  it.each<[string, Partial<HaproxyBackend>, string]>([
    [
      'a server option that targets the node',
      { server_option: 'check addr 127.0.0.1' },
      'points to the node itself',
    ],
    [
      'a condition that reads a file of the node',
      { use_backend_option: 'if { src -f /etc/hosts }' },
      'the file "/etc/hosts" is outside the allowed directories',
    ],
    ['extra words before a condition', { use_backend_option: 'x if TRUE' }, '"x" is unknown or not allowed'],
    [
      'a peer port that is reserved on the node',
      { peer_port: 8300 },
      'port 8300 is reserved on the node for Consul',
    ],
  ])('rejects %s', (_, backend, error) => {
    expect(() => deployed(definition(backend))).toThrow(`HAPROXY shop.backends.0.${Object.keys(backend)[0]}`);
    expect(() => deployed(definition(backend))).toThrow(error);
  });

  // HAProxy's standard container has none of these files.
  it.each([
    'bind *:2223 ssl crt /usr/local/etc/haproxy/certs/a.pem',
    'bind *:2223 ssl crt /etc/letsencrypt/live/a/ alpn h2,http/1.1',
    'tcp-request connection accept if { src -f /etc/haproxy/office.lst }',
    'errorfile 503 /etc/haproxy/errors/503.http',
  ])('accepts a file that an operator has mounted: %s', (line) => {
    deployed(definition({}, { options: [line] }));
  });

  it.each(['resolvers default', 'check resolvers dns init-addr "li"bc,none'])(
    'accepts another resolver for the container, unless the target is the node or its ports: %s',
    (server_option) => {
      expect(deployed(definition({ server_option })).shop?.backends).toHaveLength(1);
      expect(() => deployed(definition({ server_option, port: 8500 }))).toThrow(
        'the target port 8500 is reserved on the node',
      );
      expect(() => deployed(definition({ server_option }), 'localhost')).toThrow('points to the node itself');
    },
  );

  it('accepts a peer port that Consul could use only if the app also binds that port', () => {
    expect(deployed(definition({ peer_port: 8501 }, { bind: ['*:8501'] })).shop?.backends).toHaveLength(1);
    expect(() => deployed(definition({ peer_port: 8501 }))).toThrow(
      'peer_port: port 8501 is reserved on the node',
    );
  });

  it('accepts any port of a container, but rejects a container name that is a loopback address', () => {
    expect(() => deployed(definition({ port: 8500 }), '127.0.0.1')).toThrow('points to the node itself');
    expect(deployed(definition({ port: 8500 }), 'registry').shop?.backends[0]?.ct).toBe('registry');
  });

  it('rejects a condition that is always true, even if quotes hide that', () => {
    const shared = {
      'http-in': { backends: [{ port: 80, peer_port: 80, use_backend_option: 'if "TR"UE' }] },
    };
    expect(() => deployed(shared)).toThrow('needs a condition');
  });

  it('accepts the node port 1080 as the peer port only for a rule of http-in', () => {
    const rule = {
      port: 80,
      peer_port: 1080,
      use_backend_option: 'if { path /a }',
      server_option: 'send-proxy',
    };
    expect(deployed({ 'http-in': { backends: [rule] } })['http-in']?.backends).toHaveLength(1);
    expect(() => deployed(definition({ peer_port: 1080 }))).toThrow(
      'peer_port: port 1080 is reserved on the node',
    );
  });

  it('accepts a reference to a backend only if a service of the same app declares it', () => {
    const one = parseHaproxy(JSON.stringify(definition({}, { options: ['default_backend backend-spare'] })));
    const two = parseHaproxy('{"shop": {"backends": [{"name": "spare", "port": 1, "peer_port": 1}]}}');
    const merged = mergeHaproxy([
      { ct: 'a', part: one },
      { ct: 'b', part: two },
    ]);
    expect(merged.shop?.backends).toHaveLength(2);
    expect(() => mergeHaproxy([{ ct: 'a', part: one }])).toThrow(
      'HAPROXY shop.frontend.options.0: refers to "backend-spare", which is not one of its own sections (front-shop, backend-shop)',
    );
  });

  it('regenerates each line from the words that HAProxy would read', () => {
    const input = definition({
      options: ['timeout  "s"\\x65rver 5h # long'],
      server_option: ' weight   "5" ',
    });
    expect(deployed(input).shop?.backends[0]).toMatchObject({
      options: ['timeout server 5h'],
      server_option: 'weight 5',
    });
  });
});

describe('a record that is older than the allowlist', () => {
  const old = definition({
    ct: 'web',
    options: ['server x 127.0.0.1:8500'],
    server_option: 'no-such-option',
  });

  it('is read unchanged, and its violations are reported', () => {
    const read = readHaproxy(old);
    expect(read).toEqual(old);
    expect(haproxyViolations(read)).toEqual([
      expect.stringMatching(/^HAPROXY shop\.backends\.0\.server_option: .*no-such-option/),
      expect.stringMatching(/^HAPROXY shop\.backends\.0\.options\.0: .*the node itself/),
    ]);
  });
});

describe("Consul's port 8503 on 127.0.0.1", () => {
  const bound = (bind: string) => definition({ ct: 'web' }, { bind: [bind] });
  const inOptions = definition({ ct: 'web' }, { options: ['bind 192.0.2.7:8503'] });
  const elsewhere = ['192.0.2.7:8503', '172.17.0.1:8501-8510', '127.0.0.2:8503', ':::8503 v6only'].map(bound);

  it.each([...elsewhere, inOptions])('is served on another address for a deployed app: %j', (old) => {
    expect(readHaproxy(old)).toEqual(old);
    const part = parseHaproxy(JSON.stringify(old), { isOld: true });
    expect(mergeHaproxy([{ ct: 'web', part }], { isOld: true })).toEqual(old);
    expect(haproxyViolations(readHaproxy(old))).toEqual([expect.stringContaining('port 8503 is reserved')]);
  });

  it.each([...elsewhere, inOptions])('is rejected for a new commit: %j', (input) => {
    expect(() => deployed(input)).toThrow('port 8503 is reserved on the node for Consul');
  });

  it('is served on another address for a swarm key', () => {
    expect(haproxyViolations(readHaproxy(bound('192.0.2.7:8503'), 'swarm'), 'swarm')).toEqual([]);
  });

  it.each(['*:8503', ':8503', '0.0.0.0:8501-8510', 'ipv4@127.0.0.1:8503', '192.0.2.7:8503,localhost:8503'])(
    'is never served on %s, which collides with Consul',
    (bind) => {
      expect(() => readHaproxy(bound(bind))).toThrow('port 8503 is reserved');
    },
  );
});

describe('a swarm key', () => {
  const key = (backend: object) => haproxyViolations(readHaproxy(definition(backend), 'swarm'), 'swarm');

  it("may connect to ports that the swarm publishes, but not to the node's own ports", () => {
    expect(key({ ct: '127.0.0.1', port: 10022, server_option: 'resolvers dns check inter 3s' })).toEqual([]);
    expect(key({ ct: 'git', port: 8500 })).toEqual([]);
    expect(key({ ct: '127.0.0.1', port: 8500 })).toEqual([
      expect.stringContaining('the target port 8500 is reserved on the node'),
    ]);
  });
});
