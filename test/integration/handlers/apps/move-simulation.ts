import { appendFile, readdir } from 'node:fs/promises';
import path from 'node:path';
import { parseOperations } from '../../../../src/app/history.ts';
import { holdKey, parseHold } from '../../../../src/app/hold.ts';
import { identify } from '../../../../src/app/identity.ts';
import { JOURNAL_PREFIX, OPERATIONS_PREFIX } from '../../../../src/app/keys.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import type { Kv } from '../../../../src/consul/kv.ts';
import type { AcquireLock } from '../../../../src/consul/lock.ts';
import { runOperation } from '../../../../src/engine/operations/operation.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import type { Performer } from '../../../../src/engine/runner.ts';
import type { DeployRequest__Output } from '../../../../src/generated/covey/v1/DeployRequest.ts';
import type { Random } from '../../../../src/gossip/gossip.ts';
import { deployHandler } from '../../../../src/handlers/apps/deploy/handler.ts';
import { removeLeftovers } from '../../../../src/handlers/apps/leftovers.ts';
import { restoreSnapshotsHandler } from '../../../../src/handlers/volumes/restore.ts';
import { nodeSnapshotsHandler } from '../../../../src/handlers/volumes/snapshots.ts';
import { asCoveyError, CoveyError } from '../../../../src/lib/errors.ts';
import { readIfExists } from '../../../../src/lib/files.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { queryStartPreconditions } from '../../../../src/peer/reconcile/inspect.ts';
import { fakeContext, type TestContext } from '../../../support/context.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { fakePeers } from '../../../support/peers.ts';
import { mortalCoordinator } from '../mortal-coordinator.ts';
import { type Machine, openMachine, type StepCall } from './fake-machine.ts';

const REPO = 'https://git.example.com/hosting/shop';
const { name, project } = identify(REPO, 'master');
const VOLUME = `${project}_data`;
export const NODES = ['n1', 'n2', 'n3'] as const;
export type Node = (typeof NODES)[number];
const { signal } = new AbortController();
const call = { signal, caller: { name: 'alice', role: 'operator' } } as const;

/** A fault that occurs once, at the `at`-th event on any node or coordinator. */
export interface InjectedFault {
  at: number;
  what:
    | {
        /**
         * The coordinator dies. Its latest step never arrives, is aborted on the node, or keeps
         * running there.
         */
        dies: 'unheard' | 'given up' | 'goes on';
      }
    /** A node is powered off for the next `for` events. */
    | { off: Node; for: number }
    /** A step fails before it runs, or it runs and its response is lost. */
    | { fails: 'before' | 'after' }
    /** Consul applies the next transaction, but its response is lost. */
    | { silent: true };
}

/**
 * Simulates one app on three nodes with the real handlers, steps and volume stores. Consul, Docker,
 * git and the proxies are fakes. At each event, a client writes a row if the app is reachable.
 */
export async function simulateMoves(disk: string, random: Random, trace: (line: string) => void) {
  const common = path.join(disk, 'deploy');
  const kv = fakeKv();
  const machines = new Map<string, Machine>();
  const of = (node: string) => machines.get(node) as Machine;
  const app = { name, project, volume: VOLUME };
  for (const node of NODES) machines.set(node, await openMachine(node, disk, app, of, common));
  const pick = <T>(all: readonly T[]): T => all[Math.floor(random() * all.length)] as T;
  let acknowledged: string[] = [];
  let written = 0;
  let twice: string[] = [];
  let faults: InjectedFault[] = [];
  let count = 0;
  let coordinator = mortalCoordinator(kv);
  let fence = 0;
  let losesResponse = false;
  /** Steps that are still running after their coordinator has died. */
  const orphanedSteps = new Set<Promise<unknown>>();

  const record = () => {
    const value = kv.entries.get(`app/${name}`)?.value;
    return value === undefined ? undefined : parseRecord(name, value);
  };
  const journal = () => kv.entries.get(`${JOURNAL_PREFIX}${name}`);
  const rowsIn = async (directory: string) =>
    ((await readIfExists(path.join(directory, 'rows'))) ?? '').split('\n').filter(Boolean);

  /** Writes a row on the record's master, unless the app is stopped or requests are held. */
  async function writeRow(): Promise<void> {
    const running = NODES.filter((node) => of(node).state === 'running');
    if (running.length > 1) twice.push(`${running} at ${count}`);
    const master = record()?.master;
    if (master === undefined || of(master).state !== 'running') return;
    const hold = parseHold(kv.entries.get(holdKey(name))?.value ?? '');
    if (hold && ['held', 'returning'].includes(hold.state)) return;
    written += 1;
    const row = `row${written}`;
    await appendFile(path.join(of(master).store.volumePath(VOLUME), 'rows'), `${row}\n`);
    acknowledged.push(row);
  }

  function turnOff(node: Node): void {
    of(node).isOff = true;
    if (of(node).state === 'running') of(node).state = 'exited';
  }

  /** Called for every event. Counts it and injects the faults that are due. */
  async function onEvent(what: string): Promise<'given up' | 'goes on' | 'unheard' | undefined> {
    count += 1;
    await writeRow();
    let end: 'given up' | 'goes on' | 'unheard' | undefined;
    for (const { what: fault } of faults.filter(({ at }) => at === count)) {
      trace(`${count} ${what}: ${JSON.stringify(fault)}`);
      if ('off' in fault) {
        turnOff(fault.off);
        if (fault.for > 0) faults.push({ at: count + fault.for, what: { ...fault, for: 0 } });
        else of(fault.off).isOff = false;
      } else if ('silent' in fault) losesResponse = true;
      else if ('fails' in fault) {
        if (fault.fails === 'before') throw new CoveyError('failed', 'it went wrong');
        end = 'unheard';
      } else if (fault.dies === 'unheard') coordinator.life.dead = true;
      else end = fault.dies;
    }
    coordinator.assertAlive();
    return end;
  }

  async function callNode(node: string, what: string, request: Omit<StepCall, 'signal'>, until: AbortSignal) {
    const { life } = coordinator;
    const end = await onEvent(what);
    const gone = new AbortController();
    const done = of(node).perform({ ...request, signal: AbortSignal.any([until, gone.signal]) });
    if (end === 'given up' || end === 'goes on') {
      life.dead = true;
      const stray = done.catch((thrown) => trace(`${what} goes on: ${asCoveyError(thrown).message}`));
      orphanedSteps.add(stray);
      if (end === 'given up') gone.abort(new CoveyError('cancelled', 'the coordinator is gone'));
      throw new CoveyError('unavailable', 'the coordinator is dead');
    }
    const result = await done;
    if (end) throw new CoveyError('unavailable', `${node} was not heard any more`);
    return result;
  }

  /** Creates the dependencies of a peer that becomes the current coordinator. */
  function newCoordinator(node: Node): TestContext {
    const own = mortalCoordinator(kv);
    coordinator = own;
    const acquire: AcquireLock = async (key) => {
      fence += 1;
      const guard = { op: 'check-session', key, session: `${fence}` } as const;
      return { key, fence, guard, signal, release: async () => undefined };
    };
    const transaction: Kv['transaction'] = async (ops, until) => {
      const done = await own.kv.transaction(ops, until);
      if (!losesResponse) return done;
      losesResponse = false;
      throw new CoveyError('unavailable', 'Consul did not answer');
    };
    const performer = ({ fence }: { fence: number }): Performer => ({
      run: ({ id, node: on, action }, { signal: until }) =>
        callNode(on, `run ${id}`, { action, by: node, fence }, until),
      undo: ({ id, node: on, action }, result, { signal: until }) =>
        callNode(on, `undo ${id}`, { action, undo: { result }, by: node, fence }, until),
    });
    return fakeContext({
      node,
      logger: createLogger({ level: 'silent' }),
      kv: { ...own.kv, transaction },
      acquire,
      members: async () =>
        NODES.map((each) => ({
          name: each,
          address: '10.0.0.1',
          server: true,
          state: of(each).isOff ? 'failed' : 'alive',
        })),
      performerFor: performer,
      peer: fakePeers({
        Observe: (on: string) => Promise.reject(new CoveyError('unavailable', `${on} is off`)),
        Hello: async () => ({ architecture: 'amd64' }),
        Snapshots: async (on, request) =>
          nodeSnapshotsHandler(of(on))(
            { project, volumes: [], images: [], origins: false, ...request },
            call,
          ),
      }),
      deployRoot: common,
      vault: { list: async () => new Map() },
      timeouts: { undo: 10_000, acknowledge: 1_000, observe: 1_000, hold: 100, examine: 1_000 },
      observer: { operation: () => undefined },
      faults: { reach: async (point: string) => void (await onEvent(point)) },
    });
  }

  /**
   * Returns the error message, or undefined on success. Failures are expected, and recovery handles
   * their leftovers.
   */
  const attempt = (work: Promise<unknown>): Promise<string | undefined> =>
    work.then(
      () => undefined,
      (thrown) => asCoveyError(thrown).message,
    );

  /** Starts the app on its master if the node's reconcile loop would. */
  async function startOnMaster(): Promise<void> {
    const now = record();
    if (now === undefined || of(now.master).isOff || of(now.master).state === 'running') return;
    const { store, compose, root } = of(now.master);
    const locks = { holder: async () => undefined };
    const deps = { node: now.master, deployRoot: root, locks, kv, lease: { covers: () => false } };
    // The simulated nodes always reach Consul and have the current record.
    const outgoingMoves = { interrupted: () => undefined };
    const fakes = { ...deps, store, compose, outgoingMoves, isCurrent: () => true } as unknown as Parameters<
      typeof queryStartPreconditions
    >[0];
    const { isToBeUndone, lost } = await queryStartPreconditions(fakes, { name, record: now }, signal);
    if (lost !== undefined) trace(`does not start: ${lost}`);
    if (!isToBeUndone && lost === undefined) of(now.master).state = 'running';
  }

  return {
    steps: () => count,
    written: () => written,
    record,
    place: (planned: readonly InjectedFault[]) => {
      faults = planned.map((each) => ({ ...each, at: each.at + count }));
    },
    turnOff,
    /** Replicates the master's current data to the slave. */
    replicate: async () => {
      const now = record();
      if (!now?.slave) return;
      const action: Action = { kind: 'send', volumes: [VOLUME], to: now.slave, rounds: 1 };
      await of(now.master).perform({ action, by: now.master, fence, signal });
    },
    deploy: (master: Node, slave: Node, fromReplica = false) => {
      const request = { repo: REPO, branch: 'master', master, slave, requestId: '', fromReplica };
      const flags = { update: false, wait: true, planOnly: false, sameCommit: false };
      const fullRequest = { ...request, ...flags } as DeployRequest__Output;
      return attempt(Array.fromAsync(deployHandler(newCoordinator(pick(NODES)))(fullRequest, call)));
    },
    restore: () => {
      const selection = { volumes: [], at: '', snapshots: [], to: '', fromBackup: false, master: '' };
      const fullRequest = { app: name, ...selection, wait: true, planOnly: false };
      return attempt(
        Array.fromAsync(restoreSnapshotsHandler(newCoordinator(pick(NODES)))(fullRequest, call)),
      );
    },
    /**
     * Recovers interrupted operations, powers all nodes on, and runs each node's reconciliation.
     */
    recover: async () => {
      const errors: (string | undefined)[] = [];
      const background = { by: 'n3', wait: true, emit: () => undefined, signal };
      const base = { app: name, kind: 'recover' } as const;
      for (let tries = 0; journal() !== undefined; tries += 1) {
        if (tries === 60) throw new Error(`it never ends: ${errors.slice(-3).join('\n')}`);
        const fullRequest = { ...base, ...background, requestId: `r${tries}` };
        errors.push(
          await attempt(runOperation(newCoordinator(pick(NODES)), fullRequest, async () => undefined)),
        );
        await attempt(onEvent('time')); // time passes even if recovery made no progress
        await startOnMaster();
      }
      faults = [];
      await Promise.all(orphanedSteps);
      orphanedSteps.clear();
      for (const node of NODES) of(node).isOff = false;
      for (const node of NODES) {
        const problem =
          node === record()?.master
            ? undefined
            : await attempt(removeLeftovers(newCoordinator(node), name, signal));
        if (problem !== undefined) throw new Error(`${node} does not leave the app: ${problem}`);
      }
      await startOnMaster();
    },
    /**
     * Checks the invariants. `missing` lists acknowledged rows that the app no longer has, and
     * `lost` those that are in no snapshot either. The app's current rows become the new baseline.
     */
    checkInvariants: async () => {
      const { master } = record() ?? { master: 'n1' };
      const liveRows = new Set(await rowsIn(of(master).store.volumePath(VOLUME)));
      const missing = acknowledged.filter((row) => !liveRows.has(row));
      const snapshotRows = new Set<string>();
      if (missing.length > 0)
        for (const node of NODES) {
          const directory = path.join(disk, node, 'snapshots');
          for (const each of await readdir(directory))
            for (const row of await rowsIn(path.join(directory, each))) snapshotRows.add(row);
        }
      acknowledged = acknowledged.filter((row) => liveRows.has(row));
      const wrong = NODES.filter((node) => (of(node).state === 'running') !== (node === master));
      const past = parseOperations('key', kv.entries.get(`${OPERATIONS_PREFIX}${name}`)?.value ?? '');
      const ran = twice;
      twice = [];
      return {
        missing,
        lost: missing.filter((row) => !snapshotRows.has(row)),
        twice: ran,
        wrong,
        last: past.at(-1),
      };
    },
    /** Removes old snapshots, so that a long run fits on the disk. */
    purge: async () => {
      for (const node of NODES) {
        const all = await of(node).store.snapshots(VOLUME);
        for (const each of all.slice(0, -12)) await of(node).store.removeSnapshot(each.name);
      }
    },
  };
}
