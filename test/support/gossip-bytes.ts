import type { NodeDelta } from '../../src/gossip/delta.ts';
import type { GossipDigest, GossipReplyMessage, GossipRequestMessage } from '../../src/gossip/gossip.ts';
import { deltaBytes, entryBytes, type GossipStamp, stampBytes } from '../../src/gossip/node-state.ts';

/**
 * Caches the size of each digest, because the same digest is sent repeatedly while nothing changes.
 */
const digestSizes = new WeakMap<GossipDigest, number>();

/**
 * Returns an upper bound for the protobuf size of a request. It excludes the overhead of gRPC and
 * TLS, about 100 bytes per call.
 */
export function requestBytes(request: GossipRequestMessage): number {
  return request.kind === 'syn' ? digestBytes(request.digest) : totalDeltaBytes(request.deltas);
}

export function replyBytes({ want, deltas }: GossipReplyMessage): number {
  return totalStampBytes(want) + totalDeltaBytes(deltas);
}

function digestBytes(digest: GossipDigest): number {
  const bytes = digestSizes.get(digest) ?? 2 + totalStampBytes(digest.stamps);
  digestSizes.set(digest, bytes);
  return bytes;
}

const totalStampBytes = (stamps: readonly GossipStamp[]) =>
  stamps.reduce((sum, stamp) => sum + stampBytes(stamp), 0);

function totalDeltaBytes(deltas: readonly NodeDelta[]): number {
  return deltas.reduce(
    (sum, { stamp, entries }) =>
      entries.reduce((bytes, entry) => bytes + entryBytes(entry), sum + deltaBytes(stamp)),
    0,
  );
}
