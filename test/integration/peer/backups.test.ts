import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Contents } from '../../../src/backups/contents.ts';
import type { TryBackup } from '../../../src/backups/proofs.ts';
import { loadBackup, saveBackup, tryBackup } from '../../../src/handlers/backups/here.ts';
import { remoteBackups, remoteTestRestore } from '../../../src/handlers/backups/remote.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createChannels } from '../../../src/rpc/channels.ts';
import { createPeerClients, type PeerClients } from '../../../src/rpc/peer-client.ts';
import type { Served } from '../../../src/rpc/server.ts';
import { createCertificates, startServer } from './support.ts';

const { signal } = new AbortController();
const record = { repo_url: 'https://h/shop', branch: 'master', master: 'node1', own: 'field' };
let certificates: Awaited<ReturnType<typeof createCertificates>>;
let served: Served;
let contents: Contents;
let peer: PeerClients;

/** A node that has all backups at once, but one. */
const here = {
  save: async ({ app, snapshots, at }, { report }) => {
    report(50, '1 MB read');
    return {
      app,
      id: 'a',
      at,
      node: 'node1',
      bytes: 2,
      volumes: [...snapshots],
      warnings: ['old ones stay'],
    };
  },
  load: async ({ id, whole }) => {
    if (id === 'gone') throw new CoveyError('not-found', 'it is gone');
    return { secrets: ['key'], ...(whole && { record }) };
  },
} as Contents;

/** One on which each copy answers at once, but of one backup. */
const prove: TryBackup = async ({ id }, { report }) => {
  report('load', '');
  report('ask', 'waiting for web');
  if (id === 'gone') throw new CoveyError('refused', 'there is no room');
  return { node: 'node1', took: 2, found: 'web answers 200', warnings: ['/srv is empty'] };
};

beforeAll(async () => {
  certificates = await createCertificates();
  const tls = await certificates.of('node1');
  served = await startServer(tls, {
    Peer: { SaveBackup: saveBackup(here), LoadBackup: loadBackup(here), TryBackup: tryBackup(prove) },
  });
  const channels = createChannels({ tls });
  peer = createPeerClients({ channels, port: served.port, address: async () => '127.0.0.1' });
  contents = remoteBackups(peer('node1'));
});
afterAll(async () => {
  await served.stop(0);
  await certificates.remove();
});

it('another node sends a backup, and tells how far it is', async () => {
  const said: string[] = [];
  const report = (percent: number, detail: string) => void said.push(`${percent} ${detail}`);
  const saved = await contents.save(
    { app: 'shop', snapshots: ['db@1'], at: 1_700_000_000_123 },
    { signal, report },
  );
  expect(saved).toMatchObject({ at: 1_700_000_000_123, volumes: ['db@1'], warnings: ['old ones stay'] });
  expect(said).toEqual(['50 1 MB read']);
});

it('another node brings one back, with all of the record, or says why not', async () => {
  const what = { app: 'shop', id: 'a', volumes: [], whole: true };
  const options = { signal, report: () => undefined };
  const loaded = await contents.load(what, options);
  expect(loaded).toMatchObject({ secrets: ['key'], record });
  await expect(contents.load({ ...what, id: 'gone' }, options)).rejects.toMatchObject({
    code: 'not-found',
    message: 'it is gone',
  });
});

it('another node proves one, and tells what it is at', async () => {
  const said: string[] = [];
  const options = { signal, report: (part: string, detail: string) => void said.push(`${part} ${detail}`) };
  const answered = await remoteTestRestore(peer('node1'))({ app: 'shop', id: 'a' }, options);
  expect(answered).toMatchObject({ took: 2, found: 'web answers 200', warnings: ['/srv is empty'] });
  expect(said).toEqual(['load ', 'ask waiting for web']);
  await expect(remoteTestRestore(peer('node1'))({ app: 'shop', id: 'gone' }, options)).rejects.toMatchObject({
    code: 'refused',
    message: 'there is no room',
  });
});
