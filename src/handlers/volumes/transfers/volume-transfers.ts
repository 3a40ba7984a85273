import type { Config } from '../../../config/schema.ts';
import type { SendVolumeToNode } from '../../../engine/actions/send.ts';
import { formatSize } from '../../../lib/bytes.ts';
import { paceBulkWork } from '../../../lib/cpu-pace.ts';
import type { Logger } from '../../../lib/logger.ts';
import { createWatched, type Watched } from '../../../lib/watched.ts';
import type { RawProtocol } from '../../../rpc/listener.ts';
import { addressOf } from '../../../rpc/peer-client.ts';
import { acceptStreams, filesProtocol, openPeerStream, volumeProtocol } from '../../../rpc/streams.ts';
import type { TlsMaterial } from '../../../rpc/tls.ts';
import { createKeyedLock } from '../../../volumes/keyed-lock.ts';
import { isReplicationSnapshot } from '../../../volumes/sets.ts';
import { assertSnapshotName } from '../../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import { type DamagedSnapshots, openDamagedSnapshots } from '../../../volumes/transfer/damage.ts';
import { createVolumeGuard, type VolumeGuard } from '../../../volumes/transfer/guard.ts';
import { handOff } from '../../../volumes/transfer/handoff.ts';
import { createTransferLink } from '../../../volumes/transfer/link.ts';
import { createParentFallbacks } from '../../../volumes/transfer/parent-fallback.ts';
import { openSnapshotPins, type SnapshotPins } from '../../../volumes/transfer/pins.ts';
import {
  createTransferPriority,
  isScheduledReplication,
  withOwnPriority,
  yieldToApps,
} from '../../../volumes/transfer/priority.ts';
import type { TransferProgress } from '../../../volumes/transfer/progress.ts';
import { createRateLimiter, type RateLimiter } from '../../../volumes/transfer/rate-limiter.ts';
import { openVolumeReceiver, type VolumeReceiverDeps } from '../../../volumes/transfer/receive.ts';
import { createLiveFilesReceiver } from '../last-state/receive-files.ts';
import { type LiveFilesRequest, sendLiveFiles } from '../last-state/send-files.ts';

/** Sends volumes to other nodes and receives volumes from them. */
export interface VolumeTransfers {
  handOff: SendVolumeToNode;
  /** See `sendLiveFiles`. */
  sendFiles(to: string, request: LiveFilesRequest, signal: AbortSignal): Promise<Record<string, string>>;
  /** Returns whether another node is known to have the snapshot too. */
  isShared(snapshot: string, node: string): boolean;
  /** Returns whether a running or future transfer needs the snapshot. */
  isPinned(snapshot: string): boolean;
  /** The snapshots that a purge must retain. `guard` keeps a purge from overlapping a transfer. */
  pins: SnapshotPins;
  guard: VolumeGuard;
  damage: DamagedSnapshots;
  /** Paces images and releases, by the rate limit that all transfers share and by the node's load. */
  pace: RateLimiter;
  /** Is set to the volume of each snapshot that this node has received. */
  received: Pick<Watched<string>, 'subscribe'>;
  /** The protocols that the peer's port serves in addition to gRPC. */
  protocols: Record<string, RawProtocol>;
  close(): Promise<void>;
}

export async function startVolumeTransfers(deps: {
  config: Config;
  store: VolumeStore;
  admit: VolumeReceiverDeps['admit'];
  /** Returns the IP address of a member, or undefined if there is no such member. */
  address: (node: string) => Promise<string | undefined>;
  tls: TlsMaterial | undefined;
  logger: Logger;
}): Promise<VolumeTransfers> {
  const { config, store, admit, address, tls, logger } = deps;
  const pins = await openSnapshotPins(config.state, logger);
  const damage = await openDamagedSnapshots(config.state, store, logger);
  const guard = createVolumeGuard();
  const pace = createRateLimiter(config.transfer.rate);
  const receive = await openVolumeReceiver({
    store,
    pins,
    damage,
    guard,
    log: logger,
    admit: (request) => {
      if (isScheduledReplication(request)) yieldToApps();
      return admit(request);
    },
  });
  const received = createWatched('');
  const acceptor = acceptStreams({
    name: volumeProtocol,
    handle: async (...stream) => {
      const outcome = await withOwnPriority(() => receive(...stream));
      if (outcome.bytes > 0) received.set(assertSnapshotName(outcome.snapshot).volume);
      return outcome;
    },
    isRoutine: ({ snapshot, parent, bytes }) =>
      isReplicationSnapshot(assertSnapshotName(snapshot)) && (parent !== null || bytes === 0),
    logger,
  });
  const receiveFiles = createLiveFilesReceiver({ store, guard, admit, logger });
  const filesAcceptor = acceptStreams({ name: filesProtocol, handle: receiveFiles, logger });

  const open = async (name: string, signal: AbortSignal | undefined, protocol: string = volumeProtocol) => {
    const host = await addressOf(name, address);
    return openPeerStream({ host, port: config.listen.port, name }, { tls, protocol, signal });
  };

  const common = { store, pins, damage, log: logger, open };
  const withLock = createKeyedLock();
  const fallbackOf = createParentFallbacks();
  const priority = createTransferPriority(pace);

  return {
    handOff: (volume, to, options) => {
      const { signal, report, mandate, snapshot, passing, background, isPrecopy } = options;
      const send = () =>
        handOff({
          ...mandate,
          ...common,
          volume,
          snapshot,
          passing,
          background,
          precopy: isPrecopy,
          isUrgent: options.isUrgent,
          onFallback: options.onFallback ?? report,
          fallback: fallbackOf(volume, to, background),
          pace: background ? priority.backgroundPace : pace,
          to,
          signal,
          onProgress: (progress) =>
            report(`${volume}: ${describeTransferProgress(progress)}`, transferPercent(progress)),
        });
      // The transfers of a volume to a node run one at a time. A concurrent one would resend the data
      // that the first is still sending in parts.
      const sendInTurn = () =>
        withLock(`${volume} on its way to ${to}`, () => priority.foreground(send), signal);
      return withOwnPriority(() => {
        if (background || isPrecopy || isScheduledReplication(mandate)) yieldToApps();
        return guard.transfer(volume, background ? send : sendInTurn);
      });
    },
    sendFiles: async (to, request, signal) => {
      const link = createTransferLink(await open(to, signal, filesProtocol), { other: to, signal, pace });
      return priority.foreground(() => sendLiveFiles(link, store, request));
    },
    isShared: (snapshot, node) => pins.common(assertSnapshotName(snapshot).volume, node).includes(snapshot),
    isPinned: pins.isPinned,
    pins,
    guard,
    damage,
    received,
    pace: async (bytes, signal) => {
      await paceBulkWork(signal);
      return await pace(bytes, signal);
    },
    protocols: { [volumeProtocol]: acceptor.protocol, [filesProtocol]: filesAcceptor.protocol },
    close: async () => {
      await Promise.all([acceptor.close(), filesAcceptor.close()]);
    },
  };
}

/**
 * Returns the progress of the current transfer as an integer of at most 99, or -1 if the total is
 * unknown. Completion is reported separately.
 */
export function transferPercent({ bytes, total }: TransferProgress): number {
  return total === null ? -1 : Math.min(99, Math.floor((100 * bytes) / Math.max(1, total)));
}

/**
 * Formats progress as `512 MiB of 2 GiB, 180.2 MiB/s, 9 s left`. The total is an estimate, and is
 * omitted once it has been reached.
 */
export function describeTransferProgress({ bytes, total, rate }: TransferProgress): string {
  const speed = `${formatSize(rate)}/s`;
  if (total === null || bytes >= total) return `${formatSize(bytes)} sent, ${speed}`;
  const left = rate > 0 ? `, ${formatTimeLeft((total - bytes) / rate)} left` : '';
  return `${formatSize(bytes)} of ${formatSize(total)}, ${speed}${left}`;
}

/**
 * Formats seconds in the two most significant units. Rounds up, so that it never reports that no
 * time is left.
 */
function formatTimeLeft(exact: number): string {
  const seconds = Math.ceil(exact);
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3_600) return `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
  return `${Math.floor(seconds / 3_600)} h ${Math.floor((seconds % 3_600) / 60)} min`;
}
