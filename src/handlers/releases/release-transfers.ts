import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { extractTarStream } from '../../docker/archive.ts';
import type { ReportStepProgress } from '../../engine/actions/action.ts';
import type { CopyReleaseFromNode } from '../../engine/actions/fetch.ts';
import type { ReleaseChunk__Output } from '../../generated/covey/v1/ReleaseChunk.ts';
import { formatSize } from '../../lib/bytes.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { addressOf, connectionTo, type PeerDirectory } from '../../rpc/peer-client.ts';
import { peerMethods } from '../../rpc/proto.ts';
import { acceptStreams, openPeerStream, releaseProtocol } from '../../rpc/streams.ts';
import type { TlsMaterial } from '../../rpc/tls.ts';
import { createTransferLink } from '../../volumes/transfer/link.ts';
import type { RateLimiter } from '../../volumes/transfer/rate-limiter.ts';
import { createTransferSource, sendAndConfirm } from '../volumes/index.ts';
import { findReleaseDirectory, type ReleaseDeps } from './send-release.ts';

/** The dependencies for sending releases to other nodes and fetching releases from them. */
interface ReleaseTransfersDeps extends PeerDirectory {
  releases: ReleaseDeps;
  tls: TlsMaterial | undefined;
  pace?: RateLimiter | undefined;
  logger: Logger;
}

export function startReleaseTransfers(deps: ReleaseTransfersDeps) {
  const { releases, port, tls, pace, logger } = deps;
  const open = async (name: string, signal: AbortSignal) => {
    const host = await addressOf(name, deps.address);
    return openPeerStream({ host, port, name }, { tls, protocol: releaseProtocol, signal });
  };
  const take = createReleaseFetcher({ ...deps, open: tls && open });
  const send = createTransferSource('releases', { pace }, async (link) => {
    const { app, folder } = await link.receive('release');
    const dir = await findReleaseDirectory(releases, { app, folder });
    const content = Readable.from(releases.pack(join(dir, '.git'), link.signal), { objectMode: false });
    return sendAndConfirm(link, content);
  });
  const acceptor = acceptStreams({ name: releaseProtocol, handle: send, logger });
  return { take, protocols: { [releaseProtocol]: acceptor.protocol }, close: acceptor.close };
}

/** The idle timeout of a transfer over gRPC. The sender only reads its own disk. */
const IDLE_TIMEOUT_MS = 60_000;

const REPORT_INTERVAL_BYTES = 10 * 1024 * 1024;

/**
 * Returns a function that fetches a release over a raw stream. It falls back to gRPC without TLS.
 */
export function createReleaseFetcher(
  deps: PeerDirectory & {
    /** Opens a stream, which the transfer owns from then on. Undefined without TLS. */
    open: ((node: string, signal: AbortSignal) => Promise<TLSSocket>) | undefined;
  },
): CopyReleaseFromNode {
  const fetchOverGrpc: CopyReleaseFromNode = async (node, release, into, { signal, report }) => {
    const peer = await connectionTo(deps, node);
    const chunks = peer.stream(
      peerMethods.Release,
      { ...release, gitOnly: true },
      { signal, idle: IDLE_TIMEOUT_MS },
    );
    await extractTarStream(withProgress(verifyComplete(chunks, node), report), into, signal);
  };

  return async (node, release, into, options) => {
    const socket = await deps.open?.(node, options.signal);
    if (socket) await fetchOverStream(socket, { node, release, into }, options);
    else await fetchOverGrpc(node, release, into, options);
  };
}

/** Receives a release, as the receiver (R) in `volumes/transfer/messages.ts`. */
async function fetchOverStream(
  socket: TLSSocket,
  { node, release, into }: { node: string; release: { app: string; folder: string }; into: string },
  { signal, report }: Parameters<CopyReleaseFromNode>[3],
): Promise<void> {
  const link = createTransferLink(socket, { other: node, signal });
  const archive = new PassThrough();
  const extracted = extractTarStream(withProgress(archive, report), into, link.signal);
  const exitedEarly = extracted.then(() => {
    throw new CoveyError('failed', 'Cannot extract the release: `tar` exited before the transfer finished.');
  });
  exitedEarly.catch(() => undefined); // The error is thrown below, unless the link fails first.
  try {
    const ended = link.receive('end', archive);
    link.send({ kind: 'release', version: 1, ...release, unpacks: true });
    const { bytes } = await Promise.race([ended, exitedEarly]);
    if (bytes !== link.received()) throw incompleteTransferError(node, link.received());
    archive.end();
    await extracted;
    link.send({ kind: 'settled' });
    await link.close();
  } catch (thrown) {
    const error = asCoveyError(thrown);
    archive.destroy(error);
    await link.fail(error);
    await extracted.catch(() => undefined); // The cause of this failure is thrown below.
    throw error;
  }
}

const incompleteTransferError = (node: string, bytes: number) =>
  new CoveyError(
    'failed',
    `The transfer of the release from ${node} is incomplete: received ${bytes} bytes.`,
  );

/**
 * Yields the data and verifies it against the total in the last message. tar would accept an
 * archive that is truncated between two files.
 */
async function* verifyComplete(
  chunks: AsyncIterable<ReleaseChunk__Output>,
  node: string,
): AsyncGenerator<Uint8Array> {
  let received = 0;
  let expected = 0;
  for await (const { data, total } of chunks) {
    if (total > 0) expected = total;
    received += data.length;
    if (data.length > 0) yield data;
  }
  if (expected === 0 || expected !== received) throw incompleteTransferError(node, received);
}

async function* withProgress(
  chunks: AsyncIterable<Uint8Array>,
  report: ReportStepProgress,
): AsyncGenerator<Uint8Array> {
  let received = 0;
  let reported = 0;
  for await (const data of chunks) {
    received += data.length;
    yield data;
    if (received - reported < REPORT_INTERVAL_BYTES) continue;
    reported = received;
    report(`${formatSize(received)} received`);
  }
}
