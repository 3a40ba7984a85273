import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import {
  createCertificateClient,
  createCertificateFetcher,
} from '../../../../src/handlers/certificates/fetch.ts';
import { certificatesHandler, internalRootHandler } from '../../../../src/handlers/certificates/handlers.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import type { SiteCertificate } from '../../../../src/proxy/certificates/names.ts';
import { type CaddyStorage, openCaddyStorage } from '../../../../src/proxy/certificates/storage.ts';
import { createPeerChannels } from '../../../../src/rpc/channels.ts';
import { connectToPeer } from '../../../../src/rpc/connection.ts';
import type { RpcHandlers } from '../../../../src/rpc/handler.ts';
import { peerMethods } from '../../../../src/rpc/proto.ts';
import type { TlsMaterial } from '../../../../src/rpc/tls.ts';
import { createSiteCa, type SiteCa } from '../../../support/certificates.ts';
import { createCertificates, createCleanup, startServer } from '../../peer/support.ts';

const HOSTS = ['a.example.com', 'b.example.com'];
const { signal } = new AbortController();
let tls: Awaited<ReturnType<typeof createCertificates>>;
let sourceTls: TlsMaterial;
let targetTls: TlsMaterial;
let operator: TlsMaterial;
let ca: SiteCa;
beforeAll(async () => {
  tls = await createCertificates();
  [sourceTls, targetTls] = [await tls.of('source'), await tls.of('taker')];
  operator = await tls.of('alice', 'operator');
  ca = await createSiteCa();
});
afterAll(() => tls.remove());
const cleanup = createCleanup();
afterEach(() => cleanup.run());

let directory: string;
/** Caddy's certificate storage on the source node and on the target node. */
let sourceStorage: CaddyStorage;
let targetStorage: CaddyStorage;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-certificates-'));
  cleanup.add(() => rm(directory, { recursive: true }));
  for (const name of ['given', 'taken']) await mkdir(join(directory, name));
  [sourceStorage, targetStorage] = [
    openCaddyStorage(join(directory, 'given/caddy')),
    openCaddyStorage(join(directory, 'taken/caddy')),
  ];
});

/** Starts the source node, with or without TLS, and returns the target node's clients for it. */
async function startSourceNode({
  more: overrides = {},
  material: serverTls = sourceTls,
  own: clientTls = targetTls,
}: {
  more?: Partial<RpcHandlers['Peer']>;
  material?: TlsMaterial | 'plaintext';
  own?: TlsMaterial;
} = {}) {
  const logLines: string[] = [];
  const logger = createLogger({ level: 'trace' }, { write: (line: string) => void logLines.push(line) });
  const encrypted = serverTls !== 'plaintext';
  const deps = { storage: sourceStorage, encrypted };
  const Peer = {
    Certificates: certificatesHandler(deps),
    InternalRoot: internalRootHandler(deps),
    ...overrides,
  };
  const server = await startServer(encrypted ? serverTls : undefined, { Peer }, { logger });
  cleanup.add(() => server.stop(0));
  const channels = createPeerChannels({ tls: encrypted ? clientTls : undefined });
  cleanup.add(() => channels.close());
  const address = async (node: string) => (node === 'source' ? '127.0.0.1' : undefined);
  const sources = createCertificateClient({ channels, port: server.port, address });
  const fetchCertificates = createCertificateFetcher({ storage: targetStorage, client: sources });
  return {
    port: server.port,
    sources: sources,
    take: (node = 'source') => fetchCertificates(node, HOSTS, signal),
    logLines,
  };
}

const expectNothingStored = async () => expect(await readdir(join(directory, 'taken'))).toEqual([]);

describe('fetching certificates from another node', () => {
  it('stores the requested certificates and their keys once, and logs no key', async () => {
    const all = [await ca.certificate('a.example.com'), await ca.certificate('b.example.com')];
    for (const each of [...all, await ca.certificate('c.example.com')]) await sourceStorage.store(each);
    const { take: fetchCertificates, logLines } = await startSourceNode();
    const outcomes = (outcome: string) => all.map(({ host, issuer }) => ({ host, issuer, outcome }));
    expect(await fetchCertificates()).toEqual(outcomes('kept'));
    expect(await targetStorage.certificates([...HOSTS, 'c.example.com'])).toEqual(all);
    expect(await fetchCertificates()).toEqual(outcomes('is here'));
    expect(logLines.join('')).not.toMatch(/PRIVATE|redacted/);
  });

  it('stores nothing if the other node has no certificates', async () => {
    const { take: fetchCertificates } = await startSourceNode();
    expect(await fetchCertificates()).toEqual([]);
    await expectNothingStored();
  });

  it('rejects a certificate that was not requested', async () => {
    const unrequested = { ...(await ca.certificate('a.example.com')), host: '../../secret' };
    const { take: fetchCertificates, logLines } = await startSourceNode({
      more: {
        Certificates: async function* () {
          yield unrequested satisfies SiteCertificate;
        },
      },
    });
    const message =
      'Another node sent the certificate "local/../../secret", which is invalid or was not requested.';
    await expect(fetchCertificates()).rejects.toMatchObject({ code: 'invalid', message });
    await expectNothingStored();
    expect(logLines.join('')).not.toMatch(/PRIVATE|redacted/);
  });

  it("fails if the other node is unknown or Caddy's certificate directory is missing", async () => {
    await sourceStorage.store(await ca.certificate('a.example.com'));
    const { take: fetchCertificates } = await startSourceNode();
    await expect(fetchCertificates('nobody')).rejects.toMatchObject({ code: 'not-found' });
    await rm(join(directory, 'taken'), { recursive: true });
    await expect(fetchCertificates()).rejects.toMatchObject({
      code: 'failed',
      message: "The peer cannot access Caddy's certificate directory.",
    });
  });
});

describe('fetching the internal root CA', () => {
  it('returns the root with the requested fingerprint, and not-found for any other', async () => {
    await sourceStorage.installRoot(ca.root);
    const { sources, logLines } = await startSourceNode();
    expect(await sources.root('source', ca.root.fingerprint, signal)).toEqual(ca.root);
    const other = (await createSiteCa()).root.fingerprint;
    await expect(sources.root('source', other, signal)).rejects.toMatchObject({ code: 'not-found' });
    expect(logLines.join('')).not.toMatch(/PRIVATE|redacted/);
  });

  it('rejects a root with another fingerprint or a mismatched key', async () => {
    const { root } = await createSiteCa();
    const { sources } = await startSourceNode({
      more: { InternalRoot: async () => ({ ...ca.root, key: root.key }) },
    });
    for (const fingerprint of [ca.root.fingerprint, root.fingerprint]) {
      await expect(sources.root('source', fingerprint, signal)).rejects.toMatchObject({
        code: 'invalid',
        message: `The received certificate and key are not those of the root CA with the fingerprint ${fingerprint}.`,
      });
    }
  });
});

describe('private keys', () => {
  it('are not sent to an operator', async () => {
    await sourceStorage.store(await ca.certificate('a.example.com'));
    await sourceStorage.installRoot(ca.root);
    const { port } = await startSourceNode();
    const connection = connectToPeer({ host: '127.0.0.1', port, name: 'source' }, { tls: operator });
    cleanup.add(() => connection.close());
    const { fingerprint } = ca.root;
    await expect(connection.call(peerMethods.InternalRoot, { fingerprint })).rejects.toMatchObject({
      code: 'denied',
    });
    const stream = connection.stream(peerMethods.Certificates, { hosts: HOSTS });
    await expect(Array.fromAsync(stream)).rejects.toMatchObject({ code: 'denied' });
  });

  it('are not sent without TLS', async () => {
    await sourceStorage.store(await ca.certificate('a.example.com'));
    await sourceStorage.installRoot(ca.root);
    const { sources, take: fetchCertificates } = await startSourceNode({ material: 'plaintext' });
    await expect(fetchCertificates()).rejects.toMatchObject({ code: 'refused' });
    await expect(sources.root('source', ca.root.fingerprint, signal)).rejects.toMatchObject({
      code: 'refused',
    });
    await expectNothingStored();
  });
});
