import { expect, it } from 'vitest';
import { z } from 'zod';
import { formatDomain, parseDomain } from '../../../../src/app/settings/domain.ts';
import {
  coveyExtensionSchema,
  declaredSettings,
  parseCoveyExtension,
} from '../../../../src/app/settings/extension.ts';

it.each([
  ['Shop.Example.com.', { host: 'shop.example.com', path: '' }],
  ['https://shop.example.com/', { host: 'shop.example.com', path: '' }],
  ['*.example.com=web', { host: '*.example.com', path: '', service: 'web' }],
  [
    'bücher.example/api/*=api:3000',
    { host: 'xn--bcher-kva.example', path: '/api', service: 'api', port: 3000 },
  ],
  ['a.example/v1/x/=:80', { host: 'a.example', path: '/v1/x', port: 80 }],
  ['a.example=8080', { host: 'a.example', path: '', port: 8080 }],
  ['a.example=123:', { host: 'a.example', path: '', service: '123' }],
])('parses %s, and formats it so that it parses to the same domain', (text, domain) => {
  expect(parseDomain(text)).toEqual(domain);
  expect(parseDomain(formatDomain(domain))).toEqual(domain);
});

it.each([
  ['', 'no hostname'],
  ['shop', 'not a full hostname'],
  ['*.com', 'not a full hostname'],
  ['a.*.example', 'misplaced wildcard'],
  ['192.0.2.1', 'IP address'],
  ['http://a.example', 'scheme'],
  ['a.example:8443', 'port in its hostname'],
  ['a.example {\nrespond 1\n}', 'invalid hostname'],
  ['a.example,b.example', 'invalid hostname'],
  ['ü%2e.example', 'invalid hostname'],
  ['a.example/{env.X}', 'invalid path'],
  ['a.example/a b', 'invalid path'],
  ['a.example/../x', 'invalid path'],
  ['a.example//x', 'invalid path'],
  ['a.example=', 'no service or port'],
  ['a.example=$web', 'invalid service'],
  ['a.example=web:65536', 'invalid port'],
])('rejects %j', (text, reason) => {
  expect(() => parseDomain(text)).toThrow(reason);
});

it('reads the settings under x-covey, even if another key is invalid', () => {
  const xCovey = {
    name: 'shop',
    domains: ['a.example=web'],
    unpublish: [22, '5432'],
    data: ['./db'],
    'host-paths': ['/mnt'],
    cron: 1,
  };
  expect(declaredSettings(xCovey)).toEqual({
    ...xCovey,
    cron: undefined,
    domains: [{ host: 'a.example', path: '', service: 'web' }],
    unpublish: [22, 5432],
    paths: [
      { path: './db', use: 'data' },
      { path: '/mnt', use: 'host' },
    ],
  });
});

it('reports an invalid setting under x-covey with its position', () => {
  expect(parseCoveyExtension({ domains: ['a.example', 'b'], unpublish: [0] }).problems).toEqual([
    expect.stringContaining('x-covey: domains.1: The domain "b"'),
    'x-covey: unpublish.0: must be a port from 1 to 65535',
  ]);
});

it('describes every key of x-covey in the JSON Schema', () => {
  const { properties = {} } = z.toJSONSchema(coveyExtensionSchema, { io: 'input' });
  expect(Object.keys(properties)).toEqual(Object.keys(coveyExtensionSchema.shape));
  expect(Object.entries(properties).filter(([, schema]) => !Object(schema).description)).toEqual([]);
});
