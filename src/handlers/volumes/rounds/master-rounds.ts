// The state of the rounds that this master runs before their interval has passed.

import { durableOf } from '../../../app/durable.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import type { NodeGossip } from '../../../cluster/node-gossip.ts';
import { memberStateOf } from '../../../cluster/node-reports.ts';
import { appIn, type ClusterView } from '../../../cluster/view.ts';
import { readJournal } from '../../../engine/journal.ts';
import { memoizeByObject } from '../../../lib/memoize.ts';
import { createWatched, type Watched } from '../../../lib/watched.ts';
import type { EarlyRounds } from '../jobs/replication-jobs.ts';
import { groupsToReplicate, type ReplicationGroup } from '../sets/members.ts';
import { committedMoveTargetOf } from '../sets/pending-reverts.ts';
import type { ReplicationGate } from '../sets/replication-gate.ts';
import { askMaster } from './ask-master.ts';
import type { RoundDemand } from './demand.ts';
import { withinBudget } from './durable-pace.ts';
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
  gate: Pick<ReplicationGate, 'isStillMaster'>;
  /** See `createWriteRounds`. */
  budget: number;
  restMs(app: string): number;
  /** Is called when `factsOf` may have changed. */
  onChange(): void;
}

const setsByApp = memoizeByObject(
  (groups: readonly ReplicationGroup[]) =>
    new Map(groups.filter(({ isSet }) => isSet).map((group) => [group.app, group])),
);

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
    return current && setsByApp(groupsToReplicate(node, current)).get(app);
  }

  /** The journal exists until this node has removed the app's containers. Without it, nothing is confirmed. */
  async function confirmAfterMove(app: string, signal: AbortSignal): Promise<boolean> {
    const journal = await readJournal(kv, app, signal);
    const master = journal && committedMoveTargetOf(journal.entry, node);
    return master !== undefined && askMaster(deps.peer(master), { app, stage: 'confirm' }, signal);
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
        isStillReplicated: (signal) => gate.isStillMaster(app, signal),
        confirmAfterMove: (signal) => confirmAfterMove(app, signal),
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
    demands: [withinBudget(durableDemand), writes],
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
