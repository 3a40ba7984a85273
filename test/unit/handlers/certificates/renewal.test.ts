import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { KvEntry } from '../../../../src/consul/kv.ts';
import type { Member } from '../../../../src/consul/members.ts';
import { syncNodeCertificates } from '../../../../src/handlers/certificates/renewal.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { initCa, issueCertificate } from '../../../../src/rpc/ca.ts';
import { openLiveTls } from '../../../../src/rpc/tls.ts';

it('deletes the published certificates of nodes that have left, but not of failed nodes', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'covey-renewal-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  await initCa({ dir });
  const { cert, key } = await issueCertificate({ name: 'node1', role: 'peer', dir, out: join(dir, 'node1') });
  const paths = { ca: join(dir, 'node1/ca.pem'), cert, key, renewed: join(dir, 'renewed.pem') };
  const logger = createLogger({ level: 'silent' });
  const tls = await openLiveTls({ paths, node: 'node1', logger });
  const entries = new Map<string, KvEntry>();
  const put = (name: string, value: string) => {
    const entryKey = `covey/certificates/${name}`;
    entries.set(entryKey, { key: entryKey, value, modifyIndex: 1, createIndex: 1 });
  };
  for (const name of ['node2', 'node3', 'node4']) put(name, 'its certificate');
  const kv = {
    get: async (entryKey: string) => entries.get(entryKey),
    cas: async (entryKey: string, value: string) => {
      put(entryKey.replace('covey/certificates/', ''), value);
      return 1;
    },
    list: async () => [...entries.values()],
    remove: async (entryKey: string) => entries.delete(entryKey),
  };
  const states = { node1: 'alive', node2: 'failed', node3: 'left' };
  const members = async () =>
    Object.entries(states).map(([name, state]) => ({ name, state, address: '', server: true }) as Member);
  await syncNodeCertificates(
    { node: 'node1', paths, tls, kv, members, logger },
    new AbortController().signal,
  );
  expect([...entries.keys()].toSorted()).toEqual(['covey/certificates/node1', 'covey/certificates/node2']);
});
