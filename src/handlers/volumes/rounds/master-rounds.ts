// The state of the rounds that this master runs before their interval has passed.

import { durableOf } from '../../../app/durable.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import type { NodeGossip } from '../../../cluster/node-gossip.ts';
import { memberStateOf } from '../../../cluster/node-reports.ts';
import { appIn, type ClusterView, recordOf } from '../../../cluster/view.ts';
import { createWatched, type Watched } from '../../../lib/watched.ts';
import { isReplicationSnapshot } from '../../../volumes/sets.ts';
import { assertSnapshotName } from '../../../volumes/snapshot-name.ts';
import type { SnapshotPins } from '../../../volumes/transfer/pins.ts';
import type { EarlyRounds } from '../jobs/replication-jobs.ts';
import { groupsToReplicate } from '../sets/members.ts';
import type { ReplicationGate } from '../sets/replication-gate.ts';
import { askMaster } from './ask-master.ts';
import type { RoundDemand } from './demand.ts';
import { createDurableWrites, type DurableWrites } from './durable-writes.ts';
import { createPromiseStore } from './promise-store.ts';
import { createWriteRounds } from './write-rounds.ts';

/** The fields of `VolumeStatus` that describe the rounds of the volume's app. */
export interface RoundFacts {
  durability?: string;
  writeLagMs?: number;
  bytesPerDay?: number;
}

export interface MasterRounds extends Omit<EarlyRounds, 'afterTransfer'> {
  noteWrite(app: string): void;
  /** Returns undefined unless this node is the master of the app, and the app has durable writes. */
  durableWritesOf(app: string): DurableWrites | undefined;
  factsOf(app: string): RoundFacts;
}

interface MasterRoundDeps extends Pick<ClusterContext, 'node' | 'kv' | 'peer' | 'logger'> {
  view: Pick<Watched<ClusterView | undefined>, 'get' | 'subscribe'>;
  gossip: Pick<NodeGossip, 'members'>;
  pins: Pick<SnapshotPins, 'common'>;
  gate: Pick<ReplicationGate, 'pendingReverts'>;
  /** See `createWriteRounds`. */
  budget: number;
  restMs(app: string): number;
  /** Is called when `factsOf` may have changed. */
  onChange(): void;
}

export function createMasterRounds(deps: MasterRoundDeps): MasterRounds {
  const { node, kv, view, gate, logger, onChange } = deps;
  const due = createWatched<void>(undefined);
  const writes = createWriteRounds({ ...deps, onDue: due.set, onRound: onChange });
  const promises = createPromiseStore(node, kv);
  const durable = new Map<string, DurableWrites>();

  function ownApp(app: string) {
    const found = appIn(view.get(), app);
    return found && 'record' in found && found.record.master === node ? found : undefined;
  }

  function isDurable(app: string): boolean {
    const found = ownApp(app);
    return found !== undefined && durableOf(found.record) !== undefined;
  }

  function groupOf(app: string) {
    const current = view.get();
    return current && groupsToReplicate(node, current).find((group) => group.isSet && group.app === app);
  }

  /** A move ends with snapshots of its own, which it sends after the app has stopped. A failover has none. */
  async function confirmAfterMove(app: string, respondedAt: number, signal: AbortSignal): Promise<boolean> {
    const record = recordOf(view.get(), app);
    if (record === undefined) return false;
    const { master, volumes } = record;
    const wasMoved = (volume: string) =>
      deps.pins
        .common(volume, master)
        .map(assertSnapshotName)
        .some((each) => !isReplicationSnapshot(each) && (each.at ?? 0) / 1000 > respondedAt);
    return volumes.every(wasMoved) && askMaster(deps.peer(master), { app, stage: 'confirm' }, signal);
  }

  function durableWritesOf(app: string): DurableWrites | undefined {
    if (!isDurable(app)) return undefined;
    const found =
      durable.get(app) ??
      createDurableWrites({
        app,
        promises,
        logger,
        current: () => ownApp(app),
        canReplicate() {
          const slave = groupOf(app)?.to;
          return (
            slave !== undefined && (memberStateOf(deps.gossip.members() ?? [], slave) ?? 'alive') === 'alive'
          );
        },
        isStillReplicated: async (signal) => (await gate.pendingReverts(app, signal)) !== null,
        confirmAfterMove: (respondedAt, signal) => confirmAfterMove(app, respondedAt, signal),
        onDue: due.set,
        onStateChange: onChange,
        onConfirmed: (waitedMs) => writes.statisticsOf(app).recordLag(waitedMs),
      });
    durable.set(app, found);
    return found;
  }

  view.subscribe((current) => {
    for (const [app, each] of durable) {
      each.review();
      if (!isDurable(app)) durable.delete(app);
    }
    if (current) writes.retain(new Set(groupsToReplicate(node, current).map(({ app }) => app)));
  });

  const durableDemand: RoundDemand = {
    dueAt: (group) => durableWritesOf(group.app)?.dueAt(group) ?? Number.POSITIVE_INFINITY,
    begin: (group) => durableWritesOf(group.app)?.begin(group) ?? (() => undefined),
  };

  return {
    demands: [durableDemand, writes],
    changes: due.changes,
    durableWritesOf,
    noteWrite(app) {
      if (groupOf(app)) writes.noteWrite(app, { wasAwaited: durable.get(app)?.state() === 'active' });
    },
    factsOf(app) {
      const durability = durableWritesOf(app)?.state();
      const { lagMs = 0, bytesPerDay = 0 } = groupOf(app) ? writes.statisticsOf(app).read() : {};
      return {
        ...(durability && { durability }),
        ...(lagMs > 0 && { writeLagMs: lagMs }),
        ...(bytesPerDay > 0 && { bytesPerDay }),
      };
    },
  };
}
