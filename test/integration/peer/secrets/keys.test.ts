import { randomBytes } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { secretKey } from '../../../../src/handlers/secrets/key.ts';
import { connect } from '../../../../src/rpc/connection.ts';
import { peerMethods } from '../../../../src/rpc/proto.ts';
import { kv } from '../../../support/one-consul.ts';
import { startServer } from '../support.ts';
import { certificates, cleanup, said, startNode, useNodes } from './secret-nodes.ts';

useNodes();

const { signal } = new AbortController();
const place = { app: 'shop_master.ddb14', name: 'db-password' };
const VALUE = randomBytes(500 * 1024);
const keysOf = async (state: string): Promise<Record<string, string>> =>
  JSON.parse(await readFile(join(state, 'secret-keys.json'), 'utf8'));

it('nodes have the key, also one that joins, and nobody else', { timeout: 60_000 }, async () => {
  const [one, two] = [await startNode('node1'), await startNode('node2')];
  await one.vault.set(place, VALUE, 'alice', signal);
  const kept = await two.vault.find(place, signal);
  if (kept === undefined) throw new Error('it is not there');
  // The other one has it before a value is encrypted by it.
  expect(await keysOf(two.state)).toEqual(await keysOf(one.state));
  expect((await two.vault.open(place, kept, signal)).equals(VALUE)).toBe(true);
  expect((await stat(join(two.state, 'secret-keys.json'))).mode & 0o777).toBe(0o600);

  const three = await startNode('node3');
  const stop = new AbortController();
  const running = three.run(stop.signal);
  const keysOfThree = () => keysOf(three.state).catch(() => undefined); // there is no file yet
  await expect.poll(keysOfThree, { timeout: 10_000 }).toEqual(await keysOf(one.state));
  stop.abort();
  await running;

  const before = await keysOf(one.state);
  const done = await three.vault.rotate(signal);
  expect(done.secrets).toBe(1);
  for (const node of [one, two, three]) {
    expect(Object.keys(await keysOf(node.state))).toEqual([...Object.keys(before), done.fingerprint]);
    const now = await node.vault.find(place, signal);
    expect(now && (await node.vault.open(place, now, signal)).equals(VALUE)).toBe(true);
  }

  const fingerprint = done.fingerprint;
  const alice = await certificates.of('alice', 'operator');
  const connection = connect({ host: '127.0.0.1', port: one.port }, { tls: alice });
  cleanup.add(() => connection.close());
  const asked = connection.call(peerMethods.SecretKey, { fingerprint }, { signal });
  await expect(asked).rejects.toMatchObject({ code: 'denied' });

  const all = Object.values(await keysOf(one.state));
  const inConsul = (await kv.list('')).map(({ key, value }) => `${key} ${value}`).join('\n');
  for (const shown of [...all, VALUE.toString('base64').slice(100, 160)]) {
    expect(inConsul).not.toContain(shown);
    expect(said.join('')).not.toContain(shown);
  }
  expect(said.join('')).toContain("Stored an encryption key for the cluster's secrets");

  // Whoever has the only key is away.
  await three.leave();
  await two.leave();
  await one.leave();
  const four = await startNode('node4');
  await expect(four.vault.open(place, { ...kept, key: fingerprint }, signal)).rejects.toMatchObject({
    code: 'unavailable',
    message: `node4 does not have the encryption key for secrets (${fingerprint.slice(0, 8)}) and cannot fetch it from another node. No other node is alive.`,
  });
});

it('no key crosses without TLS', async () => {
  const here = { encrypted: false, find: async () => undefined, take: async () => undefined };
  const served = await startServer(undefined, { Peer: { SecretKey: secretKey(here) } });
  cleanup.add(() => served.stop(0));
  const connection = connect({ host: '127.0.0.1', port: served.port }, { tls: undefined });
  cleanup.add(() => connection.close());
  await expect(
    connection.call(peerMethods.SecretKey, { fingerprint: 'a' }, { signal }),
  ).rejects.toMatchObject({
    code: 'refused',
    message: 'Cannot send keys to another node, because the peers do not use TLS.',
  });
});
