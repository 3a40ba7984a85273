import { expect, it } from 'vitest';
import { extraHostsOf, parseProjectModel, storedModelSchema } from '../../../../src/app/compose/model.ts';

it('returns a model with its unknown keys and its key order, and without defaults', () => {
  const printed = JSON.stringify({
    'x-covey-routes': 'anything',
    services: {
      web: {
        later: { b: 1, a: 2 },
        volumes: [{ type: 'bind', later: true, source: '/a', target: '/b' }],
        pre_stop: [{ user: 'a', command: ['b'] }],
        depends_on: { db: {} },
      },
      db: {},
    },
    name: 'shop',
  });
  expect(JSON.stringify(parseProjectModel(JSON.parse(printed)))).toBe(printed);
});

it.each<[string, object]>([
  ['null for an empty value', { command: null, networks: { default: null }, environment: { A: null } }],
  ['an integer of 64 bits as a string', { healthcheck: { retries: '9223372036854775807' } }],
  ['a port without a target', { ports: [{ published: '80' }] }],
  ['devices in both forms', { devices: ['/dev/a:/dev/a', { source: '/dev/b' }] }],
  ['env files in both forms', { env_file: ['/a', { path: '/b', required: false }] }],
  [
    'a mode in both forms',
    {
      secrets: [
        { source: 'a', mode: 256 },
        { source: 'b', mode: '0400' },
      ],
    },
  ],
])('accepts a service with %s', (_, web) => {
  expect(parseProjectModel({ services: { web } }).services.web).toBe(web);
});

it('accepts a project without `services`', () => {
  expect(parseProjectModel({ name: 'shop' }).services).toEqual({});
});

it('reports the path of every value that does not match the model', () => {
  expect(() =>
    parseProjectModel({ services: { web: { environment: ['A=b'] }, db: { scale: 'x' } } }),
  ).toThrow(
    expect.objectContaining({
      code: 'invalid',
      message: expect.stringMatching(
        /invalid value at services\.web\.environment: .*invalid value at services\.db\.scale: /,
      ),
    }),
  );
});

it('reads a stored model whose values were edited, but nothing that is not a project', () => {
  const edited = { services: { web: { command: 'sleep infinity' } } };
  expect(storedModelSchema.parse(edited)).toBe(edited);
  for (const stored of [null, [], 'text', { services: [] }, { services: { web: null } }])
    expect(storedModelSchema.safeParse(stored).success).toBe(false);
});

it('returns `extra_hosts` as a list, also if Compose prints a mapping', () => {
  expect(extraHostsOf({ extra_hosts: { a: '192.0.2.1' } })).toEqual(['a=192.0.2.1']);
  expect(extraHostsOf({ extra_hosts: ['a:192.0.2.1'] })).toEqual(['a:192.0.2.1']);
});
