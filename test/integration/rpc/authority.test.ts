import { describe, expect, test } from 'vitest';
import { pinOf } from '../../../src/access/token.ts';
import { authorityOf } from '../../../src/rpc/authority.ts';
import { clusterMethods } from '../../../src/rpc/proto.ts';
import { alice, apps, cleanup, node1, start, useCertificates } from '../peer/server-clients.ts';
import { createCertificates, startServer } from '../peer/support.ts';
import { createPeople, holder, startWithToken } from './tokens.ts';

useCertificates();

const at = (port: number) => ({ host: '127.0.0.1', port });

describe('the authority of a cluster', () => {
  test.each(['with tokens', 'without any'])('is told by its peers, %s', async (kind) => {
    const { port } = kind === 'without any' ? await start({}) : await startWithToken({});
    expect((await authorityOf(at(port), pinOf(node1.ca))).trim()).toBe(node1.ca.trim());
  });

  test('is not taken from a server of another one', async () => {
    const others = await createCertificates();
    cleanup.add(others.remove);
    const other = await others.of('node1');
    const { port, stop } = await startServer(other, {});
    cleanup.add(() => stop(0));
    await expect(authorityOf(at(port), pinOf(node1.ca))).rejects.toMatchObject({
      code: 'unavailable',
      message: `127.0.0.1:${port} is not a node of the cluster that issued the token.`,
    });
    // Also who knows the right one already tells his token to nobody else.
    const token = createPeople().tokenFor({ name: 'bob', role: 'viewer' });
    await expect(holder(port, token).call(clusterMethods.Apps, {})).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining('self-signed certificate'),
    });
  });

  test('is not to be had where nobody listens', async () => {
    const { port, stop } = await startServer(node1, {});
    await stop(0);
    await expect(authorityOf(at(port), pinOf(node1.ca))).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining(`Cannot connect to 127.0.0.1:${port}: `),
    });
  });

  test('does not make an operator a peer', async () => {
    const people = createPeople();
    const token = people.tokenFor({ name: 'bob', role: 'viewer' });
    const { port, stop } = await startServer(alice, { Cluster: { Apps: apps } }, people.admission);
    cleanup.add(() => stop(0));
    await expect(holder(port, token).call(clusterMethods.Apps, {})).rejects.toThrow(
      /unsuitable certificate purpose|is not a node certificate/,
    );
  });
});

test('a peer that takes no tokens any more is named as such', async () => {
  const { port } = await start({ Cluster: { Apps: apps } });
  const token = createPeople().tokenFor({ name: 'bob', role: 'viewer' });
  await expect(holder(port, token).call(clusterMethods.Apps, {})).rejects.toMatchObject({
    // Another one may, as while a cluster is upgraded.
    code: 'unavailable',
    message: `127.0.0.1:${port} does not accept tokens.`,
  });
});
