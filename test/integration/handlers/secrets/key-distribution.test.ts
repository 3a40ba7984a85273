import { randomBytes } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { secretKeyHandler } from '../../../../src/handlers/secrets/key-handler.ts';
import { connectToPeer } from '../../../../src/rpc/connection.ts';
import { peerMethods } from '../../../../src/rpc/proto.ts';
import { kv } from '../../../support/consul-fixture.ts';
import { startServer } from '../../peer/support.ts';
import { certificates, cleanup, logLines, startNode, useNodes } from './secret-nodes.ts';

useNodes();

const { signal } = new AbortController();
const secretRef = { app: 'shop_master.ddb14', name: 'db-password' };
const VALUE = randomBytes(500 * 1024);
const keysOf = async (state: string): Promise<Record<string, string>> =>
  JSON.parse(await readFile(join(state, 'secret-keys.json'), 'utf8'));

it('the encryption key reaches all nodes, including a new one, but not operators, Consul or the logs', {
  timeout: 60_000,
}, async () => {
  const [one, two] = [await startNode('node1'), await startNode('node2')];
  await one.vault.set(secretRef, VALUE, 'alice', signal);
  const stored = await two.vault.find(secretRef, signal);
  if (stored === undefined) throw new Error('it is not there');
  // The other node receives the key before any value is encrypted with it.
  expect(await keysOf(two.state)).toEqual(await keysOf(one.state));
  expect((await two.vault.open(secretRef, stored, signal)).equals(VALUE)).toBe(true);
  expect((await stat(join(two.state, 'secret-keys.json'))).mode & 0o777).toBe(0o600);

  const three = await startNode('node3');
  const stop = new AbortController();
  const running = three.run(stop.signal);
  const keysOfThree = () => keysOf(three.state).catch(() => undefined); // the file does not exist yet
  await expect.poll(keysOfThree, { timeout: 10_000 }).toEqual(await keysOf(one.state));
  stop.abort();
  await running;

  const before = await keysOf(one.state);
  const rotation = await three.vault.rotate(signal);
  expect(rotation.secrets).toBe(1);
  for (const node of [one, two, three]) {
    expect(Object.keys(await keysOf(node.state))).toEqual([...Object.keys(before), rotation.fingerprint]);
    const current = await node.vault.find(secretRef, signal);
    expect(current && (await node.vault.open(secretRef, current, signal)).equals(VALUE)).toBe(true);
  }

  const fingerprint = rotation.fingerprint;
  const alice = await certificates.of('alice', 'operator');
  const connection = connectToPeer({ host: '127.0.0.1', port: one.port }, { tls: alice });
  cleanup.add(() => connection.close());
  const reply = connection.call(peerMethods.SecretKey, { fingerprint }, { signal });
  await expect(reply).rejects.toMatchObject({ code: 'denied' });

  const allKeys = Object.values(await keysOf(one.state));
  const inConsul = (await kv.list('')).map(({ key, value }) => `${key} ${value}`).join('\n');
  for (const sensitive of [...allKeys, VALUE.toString('base64').slice(100, 160)]) {
    expect(inConsul).not.toContain(sensitive);
    expect(logLines.join('')).not.toContain(sensitive);
  }
  expect(logLines.join('')).toContain("Stored an encryption key for the cluster's secrets");

  // All nodes that have the key are gone.
  await three.leave();
  await two.leave();
  await one.leave();
  const four = await startNode('node4');
  await expect(four.vault.open(secretRef, { ...stored, key: fingerprint }, signal)).rejects.toMatchObject({
    code: 'unavailable',
    message: `node4 does not have the encryption key for secrets (${fingerprint.slice(0, 8)}) and cannot fetch it from another node. No other node is alive.`,
  });
});

it('does not send an encryption key without TLS', async () => {
  const keyStore = { encrypted: false, find: async () => undefined, take: async () => undefined };
  const server = await startServer(undefined, { Peer: { SecretKey: secretKeyHandler(keyStore) } });
  cleanup.add(() => server.stop(0));
  const connection = connectToPeer({ host: '127.0.0.1', port: server.port }, { tls: undefined });
  cleanup.add(() => connection.close());
  await expect(
    connection.call(peerMethods.SecretKey, { fingerprint: 'a' }, { signal }),
  ).rejects.toMatchObject({
    code: 'refused',
    message: 'Cannot send keys to another node, because the peers do not use TLS.',
  });
});
