import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { unpack } from '../../docker/archive.ts';
import type { Report } from '../../engine/actions/action.ts';
import type { TakeRelease } from '../../engine/actions/fetch.ts';
import type { ReleaseChunk__Output } from '../../generated/covey/v1/ReleaseChunk.ts';
import { folderOf, type ReleaseDeps } from '../../handlers/releases/release.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { addressOf, connectionTo, type PeerDirectory } from '../../rpc/peer-client.ts';
import { peerMethods } from '../../rpc/proto.ts';
import { acceptStreams, openStream, releaseProtocol } from '../../rpc/streams.ts';
import type { TlsMaterial } from '../../rpc/tls.ts';
import { createLink } from '../../volumes/transfer/link.ts';
import { canPack } from '../../volumes/transfer/packing.ts';
import type { RateLimiter } from '../../volumes/transfer/rate-limiter.ts';
import { createGiver, giveAll } from '../giver.ts';

/** Releases that come from other nodes and go to them. */
interface ReleaseTransfersDeps extends PeerDirectory {
  kept: ReleaseDeps;
  tls: TlsMaterial | undefined;
  pace?: RateLimiter | undefined;
  logger: Logger;
}

export function startReleaseTransfers(deps: ReleaseTransfersDeps) {
  const { kept, port, tls, pace, logger } = deps;
  const open = async (name: string, signal: AbortSignal) => {
    const host = await addressOf(name, deps.address);
    return openStream({ host, port, name }, { tls, protocol: releaseProtocol, signal });
  };
  const take = createReleaseTaker({ ...deps, open: tls && open });
  const give = createGiver('releases', { pace }, async (link) => {
    const { app, folder, unpacks } = await link.receive('release');
    const dir = await folderOf(kept, { app, folder, gitOnly: true });
    const content = Readable.from(kept.pack(join(dir, '.git'), link.signal), { objectMode: false });
    return giveAll(link, content, unpacks);
  });
  const acceptor = acceptStreams({ name: releaseProtocol, take: give, logger });
  return { take, protocols: { [releaseProtocol]: acceptor.protocol }, close: acceptor.close };
}

/** Longest silence of the node that gives by gRPC, in milliseconds: it reads its own disk. */
const IDLE = 60_000;

const MEGABYTE = 1_000_000;

/** Between two reports, in bytes. */
const PACE = 10 * MEGABYTE;

/** By streams, and by gRPC from peers of version 0.1.0 and without certificates. */
export function createReleaseTaker(
  deps: PeerDirectory & {
    /** Opens a stream, which is the transfer's from then on. Undefined without certificates. */
    open: ((node: string, signal: AbortSignal) => Promise<TLSSocket>) | undefined;
  },
): TakeRelease {
  const byCall: TakeRelease = async (node, release, into, { signal, report }) => {
    const peer = await connectionTo(deps, node);
    const chunks = peer.stream(peerMethods.Release, { ...release, gitOnly: true }, { signal, idle: IDLE });
    await unpack(counted(whole(chunks, node), report), into, signal);
  };

  return async (node, release, into, options) => {
    const socket = await deps.open?.(node, options.signal).catch((thrown) => {
      if (asCoveyError(thrown).code !== 'not-found') throw thrown;
    });
    if (socket) await takeOver(socket, { node, release, into }, options);
    else await byCall(node, release, into, options);
  };
}

/** The side T of `volumes/transfer/messages.ts`. */
async function takeOver(
  socket: TLSSocket,
  { node, release, into }: { node: string; release: { app: string; folder: string }; into: string },
  { signal, report }: Parameters<TakeRelease>[3],
): Promise<void> {
  const link = createLink(socket, { other: node, signal });
  const archive = new PassThrough();
  const unpacked = unpack(counted(archive, report), into, link.signal);
  const early = unpacked.then(() => {
    throw new CoveyError('failed', 'Cannot extract the release: `tar` exited before the transfer finished.');
  });
  early.catch(() => undefined); // thrown below, unless the link fails first
  try {
    const ended = link.receive('end', archive);
    link.send({ kind: 'release', version: 1, ...release, unpacks: canPack });
    const { bytes } = await Promise.race([ended, early]);
    if (bytes !== link.received()) throw cut(node, link.received());
    archive.end();
    await unpacked;
    link.send({ kind: 'settled' });
    await link.close();
  } catch (thrown) {
    const error = asCoveyError(thrown);
    archive.destroy(error);
    await link.fail(error);
    await unpacked.catch(() => undefined); // what ended it is thrown
    throw error;
  }
}

const cut = (node: string, bytes: number) =>
  new CoveyError(
    'failed',
    `The transfer of the release from ${node} is incomplete: received ${bytes} bytes.`,
  );

/** The last message says that it is whole: tar takes one cut between two files for that. */
async function* whole(chunks: AsyncIterable<ReleaseChunk__Output>, node: string): AsyncGenerator<Uint8Array> {
  let taken = 0;
  let said = 0;
  for await (const { data, total } of chunks) {
    if (total > 0) said = total;
    taken += data.length;
    if (data.length > 0) yield data;
  }
  if (said === 0 || said !== taken) throw cut(node, taken);
}

async function* counted(chunks: AsyncIterable<Uint8Array>, report: Report): AsyncGenerator<Uint8Array> {
  let taken = 0;
  let reported = 0;
  for await (const data of chunks) {
    taken += data.length;
    yield data;
    if (taken - reported < PACE) continue;
    reported = taken;
    report(-1, `${(taken / MEGABYTE).toFixed(0)} MB received`);
  }
}
