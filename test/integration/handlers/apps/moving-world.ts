import { appendFile, readdir } from 'node:fs/promises';
import path from 'node:path';
import { parseOperations } from '../../../../src/app/history.ts';
import { holdKey, parseHold } from '../../../../src/app/hold.ts';
import { identify } from '../../../../src/app/identity.ts';
import { JOURNAL_PREFIX, OPERATIONS_PREFIX } from '../../../../src/app/keys.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import type { Kv } from '../../../../src/consul/kv.ts';
import type { AcquireLock } from '../../../../src/consul/lock.ts';
import { operate } from '../../../../src/engine/operations/operation.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import type { Performer } from '../../../../src/engine/runner.ts';
import type { DeployRequest__Output } from '../../../../src/generated/covey/v1/DeployRequest.ts';
import type { Random } from '../../../../src/gossip/gossip.ts';
import { deploy } from '../../../../src/handlers/apps/deploy/handler.ts';
import { leave } from '../../../../src/handlers/apps/leave.ts';
import type { Deps } from '../../../../src/handlers/deps.ts';
import { restore } from '../../../../src/handlers/volumes/restore.ts';
import { snapshotsHere } from '../../../../src/handlers/volumes/snapshots.ts';
import { asCoveyError, CoveyError } from '../../../../src/lib/errors.ts';
import { readIfThere } from '../../../../src/lib/files.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { askBeforeStart } from '../../../../src/peer/reconcile/look.ts';
import { fakePeers } from '../../../support/peers.ts';
import { plainKv } from '../../../support/plain-kv.ts';
import { mortal } from '../mortal.ts';
import { type Asked, type Machine, openMachine } from './moving-node.ts';

const REPO = 'https://git.example.com/hosting/shop';
const { name, project } = identify(REPO, 'master');
const VOLUME = `${project}_data`;
export const NODES = ['n1', 'n2', 'n3'] as const;
export type Node = (typeof NODES)[number];
const { signal } = new AbortController();
const call = { signal, caller: { name: 'alice', role: 'operator' } } as const;

/** Something that goes wrong once, at the `at`-th thing that any node or coordinator does. */
export interface Mishap {
  at: number;
  what:
    | {
        /**
         * The coordinator. What it has just asked a node for was not heard, is given up there, or
         * goes on for a while.
         */
        dies: 'unheard' | 'given up' | 'goes on';
      }
    /** A node's machine, until `for` more things were done or tried. */
    | { off: Node; for: number }
    /** A step, before it has done anything, or when it is done and nobody hears of it. */
    | { fails: 'before' | 'after' }
    /** Consul does what it is asked next, and its answer is lost. */
    | { silent: true };
}

/**
 * One app on three nodes, by the real handlers, steps and stores. Consul, Docker, git and the
 * proxies are made up. A visitor writes a row whenever something is done and the app answers.
 */
export async function movingWorld(disk: string, random: Random, trace: (line: string) => void) {
  const common = path.join(disk, 'deploy');
  const kv = plainKv();
  const machines = new Map<string, Machine>();
  const of = (node: string) => machines.get(node) as Machine;
  const app = { name, project, volume: VOLUME };
  for (const node of NODES) machines.set(node, await openMachine(node, disk, app, of, common));
  const any = <T>(all: readonly T[]): T => all[Math.floor(random() * all.length)] as T;
  let acknowledged: string[] = [];
  let written = 0;
  let twice: string[] = [];
  let mishaps: Mishap[] = [];
  let count = 0;
  let coordinator = mortal(kv);
  let fence = 0;
  let isSilent = false;
  /** Steps that nobody waits for any more. */
  const strays = new Set<Promise<unknown>>();

  const record = () => {
    const value = kv.entries.get(`app/${name}`)?.value;
    return value === undefined ? undefined : parseRecord(name, value);
  };
  const journal = () => kv.entries.get(`${JOURNAL_PREFIX}${name}`);
  const rowsIn = async (folder: string) =>
    ((await readIfThere(path.join(folder, 'rows'))) ?? '').split('\n').filter(Boolean);

  /** Visitors come to the record's master, unless they are held. */
  async function visit(): Promise<void> {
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

  /** All that is done or tried comes by here, and goes wrong where it is to. */
  async function pass(what: string): Promise<'given up' | 'goes on' | 'unheard' | undefined> {
    count += 1;
    await visit();
    let end: 'given up' | 'goes on' | 'unheard' | undefined;
    for (const { what: mishap } of mishaps.filter(({ at }) => at === count)) {
      trace(`${count} ${what}: ${JSON.stringify(mishap)}`);
      if ('off' in mishap) {
        turnOff(mishap.off);
        if (mishap.for > 0) mishaps.push({ at: count + mishap.for, what: { ...mishap, for: 0 } });
        else of(mishap.off).isOff = false;
      } else if ('silent' in mishap) isSilent = true;
      else if ('fails' in mishap) {
        if (mishap.fails === 'before') throw new CoveyError('failed', 'it went wrong');
        end = 'unheard';
      } else if (mishap.dies === 'unheard') coordinator.life.dead = true;
      else end = mishap.dies;
    }
    coordinator.assertAlive();
    return end;
  }

  async function ask(node: string, what: string, asked: Omit<Asked, 'signal'>, until: AbortSignal) {
    const { life } = coordinator;
    const end = await pass(what);
    const gone = new AbortController();
    const done = of(node).perform({ ...asked, signal: AbortSignal.any([until, gone.signal]) });
    if (end === 'given up' || end === 'goes on') {
      life.dead = true;
      const stray = done.catch((thrown) => trace(`${what} goes on: ${asCoveyError(thrown).message}`));
      strays.add(stray);
      if (end === 'given up') gone.abort(new CoveyError('cancelled', 'the coordinator is gone'));
      throw new CoveyError('unavailable', 'the coordinator is dead');
    }
    const result = await done;
    if (end) throw new CoveyError('unavailable', `${node} was not heard any more`);
    return result;
  }

  /** What a peer has that coordinates from now on. */
  function comeToLife(node: Node): Deps {
    const own = mortal(kv);
    coordinator = own;
    const acquire: AcquireLock = async (key) => {
      fence += 1;
      const guard = { op: 'check-session', key, session: `${fence}` } as const;
      return { key, fence, guard, signal, release: async () => undefined };
    };
    const transaction: Kv['transaction'] = async (ops, until) => {
      const done = await own.kv.transaction(ops, until);
      if (!isSilent) return done;
      isSilent = false;
      throw new CoveyError('unavailable', 'Consul did not answer');
    };
    const performer = ({ fence }: { fence: number }): Performer => ({
      run: ({ id, node: on, action }, { signal: until }) =>
        ask(on, `run ${id}`, { action, by: node, fence }, until),
      undo: ({ id, node: on, action }, result, { signal: until }) =>
        ask(on, `undo ${id}`, { action, undo: { result }, by: node, fence }, until),
    });
    return {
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
        Snapshots: async (on, about) =>
          snapshotsHere(of(on))({ project, volumes: [], images: [], origins: false, ...about }, call),
      }),
      deployRoot: common,
      vault: { list: async () => new Map() },
      bounds: { undo: 10_000, acknowledge: 1_000, observe: 1_000, hold: 100, examine: 1_000 },
      observer: { operation: () => undefined },
      faults: { reach: async (point: string) => void (await pass(point)) },
    } as unknown as Deps;
  }

  /** Undefined: it is done. What failed is part of the game, since others end what is left. */
  const attempt = (work: Promise<unknown>): Promise<string | undefined> =>
    work.then(
      () => undefined,
      (thrown) => asCoveyError(thrown).message,
    );

  /** Each node starts the app as its loop does, if it is to. */
  async function startOwn(): Promise<void> {
    const now = record();
    if (now === undefined || of(now.master).isOff || of(now.master).state === 'running') return;
    const { store, compose, root } = of(now.master);
    const locks = { holder: async () => undefined };
    const deps = { node: now.master, deployRoot: root, locks, kv, lease: { covers: () => false } };
    const given = { ...deps, store, compose } as unknown as Parameters<typeof askBeforeStart>[0];
    const { isToBeUndone, lost } = await askBeforeStart(given, { name, record: now }, signal);
    if (lost !== undefined) trace(`does not start: ${lost}`);
    if (!isToBeUndone && lost === undefined) of(now.master).state = 'running';
  }

  return {
    steps: () => count,
    written: () => written,
    record,
    place: (meanwhile: readonly Mishap[]) => {
      mishaps = meanwhile.map((each) => ({ ...each, at: each.at + count }));
    },
    turnOff,
    /** The slave gets what the master has now. */
    replicate: async () => {
      const now = record();
      if (!now?.slave) return;
      const action: Action = { kind: 'send', volumes: [VOLUME], to: now.slave, rounds: 1 };
      await of(now.master).perform({ action, by: now.master, fence, signal });
    },
    deploy: (master: Node, slave: Node, fromReplica = false) => {
      const request = { repo: REPO, branch: 'master', master, slave, requestId: '', fromReplica };
      const how = { update: false, wait: true, planOnly: false, sameCommit: false };
      const asked = { ...request, ...how } as DeployRequest__Output;
      return attempt(Array.fromAsync(deploy(comeToLife(any(NODES)))(asked, call)));
    },
    restore: () => {
      const which = { volumes: [], at: '', snapshots: [], to: '', fromBackup: false, master: '' };
      const asked = { app: name, ...which, wait: true, planOnly: false };
      return attempt(Array.fromAsync(restore(comeToLife(any(NODES)))(asked, call)));
    },
    /** Peers end what is left, machines come back, and each node does what its loop does. */
    recover: async () => {
      const told: (string | undefined)[] = [];
      const quietly = { by: 'n3', wait: true, emit: () => undefined, signal };
      const about = { app: name, kind: 'recover' } as const;
      for (let tries = 0; journal() !== undefined; tries += 1) {
        if (tries === 60) throw new Error(`it never ends: ${told.slice(-3).join('\n')}`);
        const asked = { ...about, ...quietly, requestId: `r${tries}` };
        told.push(await attempt(operate(comeToLife(any(NODES)), asked, async () => undefined)));
        await attempt(pass('time')); // it goes on though nothing could be done
        await startOwn();
      }
      mishaps = [];
      await Promise.all(strays);
      strays.clear();
      for (const node of NODES) of(node).isOff = false;
      for (const node of NODES) {
        const problem =
          node === record()?.master ? undefined : await attempt(leave(comeToLife(node), name, signal));
        if (problem !== undefined) throw new Error(`${node} does not leave the app: ${problem}`);
      }
      await startOwn();
    },
    /**
     * What was acknowledged and is not in the app now; of that, what no snapshot has either. From
     * here on what the app has counts.
     */
    judge: async () => {
      const { master } = record() ?? { master: 'n1' };
      const kept = new Set(await rowsIn(of(master).store.volumePath(VOLUME)));
      const missing = acknowledged.filter((row) => !kept.has(row));
      const aside = new Set<string>();
      if (missing.length > 0)
        for (const node of NODES) {
          const folder = path.join(disk, node, 'snapshots');
          for (const each of await readdir(folder))
            for (const row of await rowsIn(path.join(folder, each))) aside.add(row);
        }
      acknowledged = acknowledged.filter((row) => kept.has(row));
      const wrong = NODES.filter((node) => (of(node).state === 'running') !== (node === master));
      const past = parseOperations('key', kv.entries.get(`${OPERATIONS_PREFIX}${name}`)?.value ?? '');
      const ran = twice;
      twice = [];
      return {
        missing,
        lost: missing.filter((row) => !aside.has(row)),
        twice: ran,
        wrong,
        last: past.at(-1),
      };
    },
    /** So that a disk is enough for long. */
    purge: async () => {
      for (const node of NODES) {
        const all = await of(node).store.snapshots(VOLUME);
        for (const each of all.slice(0, -12)) await of(node).store.removeSnapshot(each.name);
      }
    },
  };
}
