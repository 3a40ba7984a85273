import { expect, it } from 'vitest';
import { formatDeployDate } from '../../../../src/app/record.ts';
import type { ServedCertificateValidity } from '../../../../src/handlers/certificates/served.ts';
import { createSiteCertificateMonitor } from '../../../../src/handlers/certificates/site-monitor.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { statusFrom } from '../../../support/status.ts';

const { signal } = new AbortController();
const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const START = Date.UTC(2026, 0, 1);

const certificate = (lifetime: number, left: number) => ({
  issuedAt: START + left - lifetime,
  expiresAt: START + left,
});

const record = (fields: object = {}) =>
  JSON.stringify({
    repo_url: 'r',
    branch: 'b',
    master: 'n1',
    caddyfile: 'shop.example {\n\trespond ok\n}',
    deploy_date: formatDeployDate(new Date(START)),
    ...fields,
  });

/** Returns a function that scans at a minute after the start, while Caddy serves a certificate. */
function monitor(fields: object = {}) {
  const view = fakeMemory({ records: { shop: record(fields) } }).view();
  let now = START;
  let served: ServedCertificateValidity | null | Error = null;
  const scan = createSiteCertificateMonitor({
    node: 'n1',
    logger: createLogger({ level: 'silent' }),
    now: () => now,
    probe: async () => {
      if (served instanceof Error) throw served;
      return served;
    },
  });
  return async (minute: number, current: typeof served) => {
    [now, served] = [START + minute * MINUTE, current];
    return Object.fromEntries((await scan(view, signal)).map(({ host, isFaulty }) => [host, isFaulty]));
  };
}

it.each([
  ['90 days with 29 left', false, certificate(90 * DAY, 29 * DAY)],
  ['90 days with 13 left', true, certificate(90 * DAY, 13 * DAY)],
  ['90 days that has expired', true, certificate(90 * DAY, -DAY)],
  ['6 days with 2 left', false, certificate(6 * DAY, 2 * DAY)],
  ['6 days with 20 hours left', true, certificate(6 * DAY, 20 * HOUR)],
  ['10 years with a month left', false, certificate(3650 * DAY, 30 * DAY)],
  ['12 hours with 3 left', false, certificate(12 * HOUR, 3 * HOUR)],
])('a certificate for %s is faulty: %s', async (_, isFaulty, served) => {
  const scan = monitor();
  await scan(0, served);
  expect(await scan(20, served)).toEqual({ 'shop.example': isFaulty });
});

it('a shorter renewal window of the site postpones the alarm', async () => {
  const scan = monitor({ caddyfile: 'shop.example {\n\ttls {\n\t\trenewal_window_ratio 0.1\n\t}\n}' });
  expect(await scan(0, certificate(90 * DAY, 10 * DAY))).toEqual({ 'shop.example': false });
});

it('Caddy gets time to renew an internal certificate that expired while the node was off', async () => {
  const scan = monitor();
  const expired = certificate(12 * HOUR, -HOUR);
  expect(await scan(0, expired)).toEqual({ 'shop.example': false });
  expect(await scan(14, expired)).toEqual({ 'shop.example': false });
  expect(await scan(15, expired)).toEqual({ 'shop.example': true });
  expect(await scan(16, certificate(12 * HOUR, 12 * HOUR))).toEqual({ 'shop.example': false });
});

it('a missing certificate is faulty after five minutes, also while Caddy is down', async () => {
  const scan = monitor();
  expect(await scan(4, null)).toEqual({ 'shop.example': false });
  expect(await scan(5, null)).toEqual({ 'shop.example': true });
  expect(await scan(6, new CoveyError('unavailable', 'Caddy is down.'))).toEqual({ 'shop.example': true });
});

it('a restart of the peer does not hide a certificate that has been missing since the deploy', async () => {
  expect(await monitor()(600, null)).toEqual({ 'shop.example': true });
});

it.each([
  ['an HTTP site', { caddyfile: 'http://shop.example {\n\trespond ok\n}' }],
  ['an IP address', { caddyfile: 'https://192.0.2.1 {\n\trespond ok\n}' }],
  ['an on-demand site', { caddyfile: 'shop.example {\n\ttls {\n\t\ton_demand\n\t}\n}' }],
  ['an invalid CADDYFILE', { caddyfile: 'shop.example {' }],
  ['an app of another master', { master: 'n2' }],
])('%s is not checked', async (_, fields) => {
  expect(await monitor(fields)(600, null)).toEqual({});
});

it("status lists the faulty certificates that an app's master reports", async () => {
  const facts = [0, Date.UTC(2020, 0, 1), Date.UTC(2120, 0, 1)].map((expiresAt) => ({
    app: 'shop',
    host: 'shop.example',
    expiresAt,
  }));
  const containers = [{ app: 'shop', state: 'running' }];
  const memory = fakeMemory({
    nodes: ['n1', 'n2'].map((name) => ({ name, reachable: true, containers })),
    records: { shop: record() },
    faultyCertificates: { n1: facts, n2: facts },
  });
  const { problems, details } = await statusFrom(memory, 'n2');
  expect(details?.map(({ reason }) => reason)).toEqual([
    'certificate-missing',
    'certificate-not-renewed',
    'certificate-not-renewed',
  ]);
  expect(problems).toEqual(
    [
      'is missing',
      'expired at 2020-01-01T00:00:00Z and has not been renewed',
      'expires at 2120-01-01T00:00:00Z and has not been renewed',
    ].map(
      (fault) =>
        `The TLS certificate of shop.example (shop) ${fault}. Run \`docker logs covey-caddy\` on n1 to find the cause.`,
    ),
  );
});
