// Transfers between the working tree and the code of the previous release. It runs as the sides of
// its own benchmark, which use the stores `a` (sender) and `b` (receiver) of a directory.
import { once } from 'node:events';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { execa } from 'execa';
import { describe, expect, it } from 'vitest';
import { withCheckout } from '../../../lab/past-peer.ts';
import { RELEASES } from '../../../lab/releases.ts';
import { root } from '../../../lab/settings.ts';
import { isUnsupportedVersion } from '../../../src/lib/peer-versions.ts';
import { createRateLimiter } from '../../../src/volumes/transfer/rate-limiter.ts';
import {
  digest,
  disks,
  handOver,
  loseFile,
  MB,
  type Node,
  renameFile,
  startNode,
  startProxy,
  tls,
  useStores,
  writeRandomFile,
} from './transfer-nodes.ts';

useStores();

/** The released code pings at the interval for these timeouts. */
const times = { idle: 30_000, linger: 3_000 };
const RATE = 2 * MB;

async function prepare(checkout: string): Promise<{ one: Node; two: Node; directory: string }> {
  // The receiver's store must be in that directory, on BTRFS.
  const [first = '', directory = ''] = disks.map((disk) => join(disk.path, basename(checkout)));
  const one = await startNode('node1', first, times);
  const two = await startNode('node2', join(directory, 'b'), times);
  await symlink(first, join(directory, 'a'));
  await symlink(join(root, 'node_modules'), join(checkout, 'node_modules'));
  for (const name of ['node1', 'node2'] as const) {
    const { ca, cert, key } = tls[name];
    await mkdir(join(directory, name));
    for (const [file, text] of Object.entries({ 'ca.pem': ca, 'node.pem': cert, 'node.key': key }))
      await writeFile(join(directory, name, file), text, { mode: 0o600 });
  }
  await one.store.create('db');
  await writeFile(join(one.store.volumePath('db'), 'log'), 'a line of a log\n'.repeat(MB / 2));
  return { one, two, directory };
}

const supported = Object.entries(RELEASES).filter(([version]) => !isUnsupportedVersion(version));
const sideProgram = 'bench/handoff/side-main.ts';

describe.each(supported)('a peer of version %s', (_version, commit) => {
  /** Sends a full copy and an increment to `port`, and checks the replica after each. */
  async function expectTransfers(
    one: Node,
    two: Node,
    port: number,
    send: (snapshot: string, port: number) => Promise<unknown>,
    isCompressed: boolean,
  ) {
    for (const maxBytes of [isCompressed ? 8 * MB : 10 * MB, 1.1 * MB]) {
      let wireBytes = 0;
      const proxy = await startProxy(port, (total) => {
        wireBytes = total;
      });
      await writeRandomFile(one, 'table', MB);
      const snapshot = await one.store.snapshot('db');
      await send(snapshot, proxy);
      expect(await digest(two.store.snapshotPath(snapshot))).toBe(await digest(one.store.volumePath('db')));
      // The volume has 9 MB. A sender compresses only on a slow link.
      expect(wireBytes).toBeLessThan(maxBytes);
    }
  }

  /** Damages the replicas, and checks that a change still arrives. */
  async function expectFallback(one: Node, two: Node, send: (snapshot: string) => Promise<unknown>) {
    for (const { name } of await two.store.snapshots('db')) await loseFile(two, name, 'log');
    await renameFile(one, 'log');
    const snapshot = await one.store.snapshot('db');
    await send(snapshot);
    expect(await digest(two.store.snapshotPath(snapshot))).toBe(await digest(one.store.volumePath('db')));
  }

  it('sends a full copy and an increment to this version', () =>
    withCheckout(commit, undefined, async (cwd) => {
      const { one, two, directory } = await prepare(cwd);
      const send = (snapshot: string, port: number) => {
        const args = ['127.0.0.1', `${port}`];
        return execa(process.execPath, [sideProgram, 'send', directory, ...args], { cwd, input: snapshot });
      };
      await expectTransfers(one, two, two.port, send, false);
      await expectFallback(one, two, (snapshot) => send(snapshot, two.port));
    }));

  it('receives a full copy and an increment from this version', () =>
    withCheckout(commit, undefined, async (cwd) => {
      const { one, two, directory } = await prepare(cwd);
      const receiver = execa(process.execPath, [sideProgram, 'receive', directory, '127.0.0.1'], { cwd });
      try {
        const listening = await Promise.race([once(receiver.stdout, 'data'), receiver]);
        const send = (snapshot: string, port = Number(`${listening}`)) =>
          handOver(one, two, { snapshot, port, times, pace: createRateLimiter(RATE), leastPart: 4 * MB });
        await expectTransfers(one, two, Number(`${listening}`), send, true);
        await expectFallback(one, two, send);
      } finally {
        receiver.stdin.end();
        await receiver;
      }
    }));
});
