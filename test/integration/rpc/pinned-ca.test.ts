import { describe, expect, test } from 'vitest';
import { caPinOf } from '../../../src/access/token.ts';
import { fetchPinnedCa } from '../../../src/rpc/pinned-ca.ts';
import { clusterMethods } from '../../../src/rpc/proto.ts';
import { alice, apps, cleanup, node1, start, useCertificates } from '../peer/server-clients.ts';
import { createCertificates, startServer } from '../peer/support.ts';
import { connectWithToken, createTestUsers, startWithToken } from './tokens.ts';

useCertificates();

const targetAt = (port: number) => ({ host: '127.0.0.1', port });

describe('the CA certificate of a cluster', () => {
  test.each(['with tokens', 'without any'])('can be fetched by its pin from a peer %s', async (kind) => {
    const { port } = kind === 'without any' ? await start({}) : await startWithToken({});
    expect((await fetchPinnedCa(targetAt(port), caPinOf(node1.ca))).trim()).toBe(node1.ca.trim());
  });

  test('is not accepted from a server of another cluster', async () => {
    const others = await createCertificates();
    cleanup.add(others.remove);
    const other = await others.of('node1');
    const { port, stop } = await startServer(other, {});
    cleanup.add(() => stop(0));
    await expect(fetchPinnedCa(targetAt(port), caPinOf(node1.ca))).rejects.toMatchObject({
      code: 'unavailable',
      message: `127.0.0.1:${port} is not a node of the cluster that issued the token.`,
    });
    // A client that already has the right CA does not send its token to that server either.
    const token = createTestUsers().tokenFor({ name: 'bob', role: 'viewer' });
    await expect(connectWithToken(port, token).call(clusterMethods.Apps, {})).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining('self-signed certificate'),
    });
  });

  test('cannot be fetched if nothing listens at the address', async () => {
    const { port, stop } = await startServer(node1, {});
    await stop(0);
    await expect(fetchPinnedCa(targetAt(port), caPinOf(node1.ca))).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining(`Cannot connect to 127.0.0.1:${port}: `),
    });
  });

  test("does not let an operator's certificate act as a peer", async () => {
    const people = createTestUsers();
    const token = people.tokenFor({ name: 'bob', role: 'viewer' });
    const { port, stop } = await startServer(alice, { Cluster: { Apps: apps } }, people.admission);
    cleanup.add(() => stop(0));
    await expect(connectWithToken(port, token).call(clusterMethods.Apps, {})).rejects.toThrow(
      /unsuitable certificate purpose|is not a node certificate/,
    );
  });
});

test('a client with a token gets a clear error from a peer that does not accept tokens', async () => {
  const { port } = await start({ Cluster: { Apps: apps } });
  const token = createTestUsers().tokenFor({ name: 'bob', role: 'viewer' });
  await expect(connectWithToken(port, token).call(clusterMethods.Apps, {})).rejects.toMatchObject({
    // Another peer may accept it, for example during an upgrade.
    code: 'unavailable',
    message: `127.0.0.1:${port} does not accept tokens.`,
  });
});
