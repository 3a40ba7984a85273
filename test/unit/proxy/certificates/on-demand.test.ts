import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { DAY_MS } from '../../../../src/lib/durations.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import {
  certificateDirectoryOf,
  validateReceivedCertificate,
} from '../../../../src/proxy/certificates/names.ts';
import {
  createCertificatePermission,
  NEW_HOSTS_PER_WEEK,
} from '../../../../src/proxy/certificates/on-demand.ts';

let state: string;
let now = 0;
beforeEach(async () => {
  state = await mkdtemp(join(tmpdir(), 'covey-on-demand-'));
});
afterEach(() => rm(state, { recursive: true }));

const start = () =>
  createCertificatePermission({
    state,
    hosts: () => ['*.example.com', '*.shop.example.com', '*.example.org', 'exact.example.com'],
    logger: createLogger({ level: 'silent' }),
    now: () => now,
  });

it.each([
  ['a.example.com', true],
  ['exact.example.com', true],
  ['example.com', false],
  ['a.b.example.com', false],
  ['a.example.net', false],
  ['*.example.com', false],
  ['a_b.example.com', false],
  ['covey-probe.example.com', false],
  ['', false],
])('the permission for a certificate of "%s" is %s', async (host, expected) => {
  expect(await (await start())(host)).toBe(expected);
});

it('the weekly limit applies to new hosts of one registered domain, also after a restart', async () => {
  const first = await start();
  const hosts = Array.from({ length: NEW_HOSTS_PER_WEEK + 5 }, (_, index) => `h${index}.example.com`);
  expect((await Promise.all(hosts.map(first))).filter(Boolean)).toHaveLength(NEW_HOSTS_PER_WEEK);
  const isAllowed = await start();
  expect(await isAllowed('new.shop.example.com')).toBe(false);
  for (const host of ['h0.example.com', 'exact.example.com', 'new.example.org'])
    expect(await isAllowed(host)).toBe(true);
  now += 7 * DAY_MS;
  expect(await isAllowed('new.shop.example.com')).toBe(true);
});

it('a request for a wildcard accepts its own certificate and those one label under it', () => {
  const receive = (host: string) => () =>
    validateReceivedCertificate({ issuer: 'local', host, certificate: 'c', key: 'k', metadata: 'm' }, [
      '*.example.com',
    ]);
  expect(certificateDirectoryOf('*.example.com')).toBe('wildcard_.example.com');
  expect(receive('wildcard_.example.com')).not.toThrow();
  expect(receive('a.example.com')).not.toThrow();
  expect(receive('a.b.example.com')).toThrow('was not requested');
});
