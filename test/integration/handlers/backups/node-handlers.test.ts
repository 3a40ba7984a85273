import { afterAll, beforeAll, expect, it } from 'vitest';
import type { BackupContents } from '../../../../src/handlers/backups/contents/contents.ts';
import {
  loadBackupHandler,
  saveBackupHandler,
  tryBackupHandler,
} from '../../../../src/handlers/backups/feature.ts';
import { remoteBackups } from '../../../../src/handlers/backups/remote.ts';
import type { VerifyBackupCopy } from '../../../../src/handlers/backups/verification/verification-state.ts';
import { readCopyEvents } from '../../../../src/handlers/containers/isolated-copies/copy-progress.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createPeerChannels } from '../../../../src/rpc/channels.ts';
import { createPeerClients, type PeerClients } from '../../../../src/rpc/peer-client.ts';
import type { RpcServer } from '../../../../src/rpc/server.ts';
import { createCertificates, startServer } from '../../peer/support.ts';

const { signal } = new AbortController();
const record = { repo_url: 'https://h/shop', branch: 'master', master: 'node1', own: 'field' };
let certificates: Awaited<ReturnType<typeof createCertificates>>;
let server: RpcServer;
let contents: BackupContents;
let peer: PeerClients;

/** A fake node that saves and loads backups immediately. The backup "gone" does not exist. */
const localContents = {
  save: async ({ app, snapshots, at }, { report }) => {
    report('1 MB read', 50);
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
  load: async ({ id, whole: includesRecord }) => {
    if (id === 'gone') throw new CoveyError('not-found', 'it is gone');
    return { secrets: ['key'], ...(includesRecord && { record }) };
  },
} as BackupContents;

/** A fake test restore that succeeds immediately, except for the backup "gone". */
const testRestore: VerifyBackupCopy = async ({ id }, { report }) => {
  report('load', '');
  report('ask', 'waiting for web');
  if (id === 'gone') throw new CoveyError('refused', 'there is no room');
  return { node: 'node1', took: 2, found: 'web answers 200', warnings: ['/srv is empty'] };
};

beforeAll(async () => {
  certificates = await createCertificates();
  const tls = await certificates.of('node1');
  server = await startServer(tls, {
    Peer: {
      SaveBackup: saveBackupHandler(localContents),
      LoadBackup: loadBackupHandler(localContents),
      TryBackup: tryBackupHandler(testRestore),
    },
  });
  const channels = createPeerChannels({ tls });
  peer = createPeerClients({ channels, port: server.port, address: async () => '127.0.0.1' });
  contents = remoteBackups(peer('node1'));
});
afterAll(async () => {
  await server.stop(0);
  await certificates.remove();
});

it('saves a backup on another node and relays its progress', async () => {
  const progress: string[] = [];
  const report = (detail: string, percent = -1) => void progress.push(`${percent} ${detail}`);
  const saved = await contents.save(
    { app: 'shop', snapshots: ['db@1'], at: 1_700_000_000_123 },
    { signal, report },
  );
  expect(saved).toMatchObject({ at: 1_700_000_000_123, volumes: ['db@1'], warnings: ['old ones stay'] });
  expect(progress).toEqual(['50 1 MB read']);
});

it("loads a backup on another node and returns the full record, or that node's error", async () => {
  const request = { app: 'shop', id: 'a', volumes: [], whole: true };
  const options = { signal, report: () => undefined };
  const loaded = await contents.load(request, options);
  expect(loaded).toMatchObject({ secrets: ['key'], record });
  await expect(contents.load({ ...request, id: 'gone' }, options)).rejects.toMatchObject({
    code: 'not-found',
    message: 'it is gone',
  });
});

it('verifies a backup on another node and relays its progress, its result or its error', async () => {
  const progress: string[] = [];
  const options = {
    signal,
    report: (part: string, detail: string) => void progress.push(`${part} ${detail}`),
  };
  const verify = (id: string) =>
    readCopyEvents(peer('node1').TryBackup({ app: 'shop', id }, { signal: options.signal }), options.report);
  const result = await verify('a');
  expect(result).toMatchObject({ took: 2, found: 'web answers 200', warnings: ['/srv is empty'] });
  expect(progress).toEqual(['load ', 'ask waiting for web']);
  await expect(verify('gone')).rejects.toMatchObject({
    code: 'refused',
    message: 'there is no room',
  });
});
