import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { openCaddyStorage } from '../../../src/proxy/certificates/storage.ts';
import { schemes, startClients, startSlowRequests } from './balance-clients.ts';
import {
  apply,
  both,
  fieldsForHosts,
  forget,
  isUpOn,
  nodes,
  recordOf,
  requestVia,
  useBalance,
} from './balance-nodes.ts';

// n1 has certificates. n2 waits for an unreachable CA, so like a real node other than the master it
// cannot obtain any.
useBalance({ n2: { internalCa: false, acme: { ca: 'https://127.0.0.1:9/directory' } } });
const ISSUER = '127.0.0.1-9-directory';

const [FIRST, SECOND] = ['shop.example.com', 'more.example.com'] as const;
/** Returns the record fields of a release with a second host. */
const withSecondHost = () => fieldsForHosts([FIRST, SECOND]);

/** Copies a certificate from n1 to n2 and reloads n2's Caddy, as a copy from the master does. */
async function copy(host: string, hosts: object): Promise<void> {
  const storage = (name: (typeof both)[number]) => openCaddyStorage(join(nodes[name].data, 'caddy'));
  const certificates = () => storage('n1').certificates([host]);
  await expect.poll(certificates, { timeout: 20_000 }).toHaveLength(1);
  for (const each of await certificates())
    expect(await storage('n2').store({ ...each, issuer: ISSUER })).toBe('kept');
  forget('n2');
  await apply({}, hosts);
}

/** Sends many requests for a host, and returns the responding nodes for each scheme. */
async function respondersByScheme(host: string): Promise<Record<string, string[]>> {
  const entries = schemes.map(async (scheme) => {
    const responders = new Set<string>();
    for (let count = 0; count < 6; count += 1)
      for (const node of both) responders.add(await requestVia(node, scheme, '/', host));
    return [scheme, [...responders].toSorted()];
  });
  return Object.fromEntries(await Promise.all(entries));
}
const expectResponders = (host: string, expected: { http: string[]; https: string[] }) =>
  expect.poll(() => respondersByScheme(host), { timeout: 20_000, interval: 100 }).toEqual(expected);

const all = { http: [...both], https: [...both] };
const httpsOnMasterOnly = { http: [...both], https: ['n1'] };

describe('a node without a certificate', () => {
  it('serves only HTTP, and its check site reports HTTPS as down', async () => {
    await expectResponders(FIRST, httpsOnMasterOnly);
    expect(await isUpOn('n2', 'http')).toBe(true);
    expect(await isUpOn('n2', 'https')).toBe(false);
    expect(await isUpOn('n1', 'https')).toBe(true);
  });

  it('serves HTTPS within 5 s after it receives the certificate', async () => {
    await copy(FIRST, fieldsForHosts([FIRST]));
    const copied = performance.now();
    await expectResponders(FIRST, all);
    expect(performance.now() - copied).toBeLessThan(5_000);
    expect(await isUpOn('n2', 'https')).toBe(true);
  });

  it('stops serving HTTPS only for the host whose certificate is missing, and finishes in-flight requests', async () => {
    await expectResponders(FIRST, all);
    const slowRequests = await startSlowRequests((path) => requestVia('n1', 'https', path));
    const clients = startClients();
    await apply({}, withSecondHost());
    await expect.poll(() => isUpOn('n1', 'https'), { timeout: 20_000 }).toBe(true);
    expect(await isUpOn('n2', 'https')).toBe(false);
    await expectResponders(SECOND, httpsOnMasterOnly);
    await expectResponders(FIRST, all);
    // Check again to rule out a chance result. Check the hosts one after the other: they share the
    // round-robin position, so two clients in lockstep would each always reach the same node.
    expect((await respondersByScheme(SECOND)).https).toEqual(['n1']);
    await expectResponders(FIRST, all);
    expect([...new Set(await Promise.all(slowRequests))].toSorted()).toEqual([...both]);
    await copy(SECOND, withSecondHost());
    await expectResponders(SECOND, all);
    // Go back to a single HTTPS host.
    await apply({}, fieldsForHosts([FIRST]));
    await expectResponders(FIRST, all);
    expect((await clients.stop()).failures).toEqual([]);
    await apply({}, withSecondHost());
    await expectResponders(SECOND, all);
  });

  it('stays in HTTPS load balancing if only its uncommitted release has the host without a certificate', async () => {
    await expectResponders(FIRST, all);
    const next = fieldsForHosts([FIRST, SECOND, 'next.example.com']);
    await apply({ n2: { record: recordOf(next), index: 7 } }, withSecondHost());
    expect(await isUpOn('n2', 'https')).toBe(true);
    await apply({}, withSecondHost());
  });
});
