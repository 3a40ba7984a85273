import { JOURNAL_PREFIX } from '../../../../../src/app/keys.ts';
import { parseRecord } from '../../../../../src/app/record.ts';
import type { Kv } from '../../../../../src/consul/kv.ts';
import { openContainerFreezer } from '../../../../../src/docker/freezer.ts';
import { replicationJobs } from '../../../../../src/handlers/volumes/jobs/replication-jobs.ts';
import { createSnapshotChooser } from '../../../../../src/handlers/volumes/jobs/snapshots-to-send.ts';
import { createReplicationGate } from '../../../../../src/handlers/volumes/sets/replication-gate.ts';
import { createSnapshotSets } from '../../../../../src/handlers/volumes/sets/snapshot-sets.ts';
import { openReplicationStates } from '../../../../../src/volumes/replicas.ts';
import type { BtrfsMount } from '../../../../support/btrfs.ts';
import { logger } from '../../../peer/support.ts';
import { setUpReplication } from './replication-nodes.ts';

export const SET_VOLUMES = ['db', 'files'];

const LOCATION = { folder: '/deploy/shop', project: 'shop' };
const ACTIONS = {
  build: { kind: 'build', ...LOCATION, images: {}, reuse: {} },
  stop: { kind: 'stop', ...LOCATION, images: {}, running: true },
  snapshot: { kind: 'snapshot', volumes: SET_VOLUMES, project: 'shop' },
};

export const gateOf = (kv: Kv) =>
  createReplicationGate({
    node: 'node1',
    kv,
    fences: { passCount: () => 0 },
    lease: { covers: () => false, forbids: () => false },
    consulHasLeader: () => true,
  });

/** Stores the journal of a deploy whose only step has started. */
export function putJournalOf(
  kv: Kv,
  name: string,
  stepKind: keyof typeof ACTIONS,
  committed: boolean,
  results = {},
) {
  const steps = [{ id: 's', node: 'node1', title: stepKind, afterCommit: false, action: ACTIONS[stepKind] }];
  const operation = { operation: 'deploy', requestId: 'r', coordinator: 'node3', revision: 1 };
  const entry = { ...operation, steps, begun: ['s'], results, committed };
  return kv.put(`${JOURNAL_PREFIX}${name}`, JSON.stringify(entry));
}

/** Like `setUpReplication`, for a stopped app with settings. Its third volume was never created. */
export async function setUpSetReplication(masterDisk?: BtrfsMount) {
  const nodes = await setUpReplication(masterDisk);
  const { name, store, transfers, state, kv } = nodes;
  await store.create('files');
  const placement = { master: 'node1', slave: 'node2', volumes: [...SET_VOLUMES, 'unused'] };
  const record = parseRecord(
    name,
    JSON.stringify({ repo_url: 'r', branch: 'b', settings: {}, ...placement }),
  );
  await nodes.put(record);
  const view = { apps: [{ name, index: 1, record }], maintenance: new Set<string>(), members: [] };
  const engine = {
    containers: async () => [],
    container: async () => undefined,
    isCriticalHealthCheckDue: async () => false,
  };
  const freezer = await openContainerFreezer({ engine, stateDir: state, logger });
  const sets = createSnapshotSets({ node: 'node1', view: () => view, store, engine, freezer, logger });
  const replicas = await openReplicationStates(state, logger);
  /** The errors with which the transfers of volumes fail. */
  const faults = new Map<string, Error>();
  const gate = gateOf(kv);
  const choose = createSnapshotChooser({ store, sets, pins: transfers.pins, replicas, gate, logger });
  const kind = replicationJobs(
    {
      choose,
      node: 'node1',
      gate,
      store,
      sets,
      replicas,
      logger,
      handOff: (volume, to, options) =>
        faults.has(volume) ? Promise.reject(faults.get(volume)) : transfers.handOff(volume, to, options),
    },
    'sets',
  );
  const round = async () => (await kind.jobs(view))[0]?.run(AbortSignal.timeout(30_000));
  const dueAt = async () => (await kind.jobs(view))[0]?.due;

  const putJournal = putJournalOf.bind(undefined, kv, name);
  return { ...nodes, record, view, gate, sets, choose, replicas, faults, round, dueAt, putJournal };
}
