import { expect } from 'vitest';
import { type AppRecord, parseRecord } from '../../../../src/app/record.ts';
import type { ClusterView, ViewedApp } from '../../../../src/cluster/view.ts';
import type { Compose } from '../../../../src/docker/compose/compose.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { createStepTurns } from '../../../../src/engine/guards/turns.ts';
import { newJournalEntry } from '../../../../src/engine/journal.ts';
import type { Action, Plan } from '../../../../src/engine/plan.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createWatched } from '../../../../src/lib/watched.ts';
import { createReconcileLoop, type ReconcileLoopDeps } from '../../../../src/peer/reconcile/loop.ts';

export const app = (name: string, master: string, more: Partial<AppRecord> = {}): ViewedApp => ({
  name,
  index: 1,
  record: parseRecord(
    name,
    JSON.stringify({ repo_url: `https://h/${name}`, branch: 'm', master, deploy_id: 'id', ...more }),
  ),
});
export const broken = (name: string): ViewedApp => ({ name, index: 1, error: 'no JSON' });
export const view = (...apps: ViewedApp[]): ClusterView => ({ apps, maintenance: new Set(), members: [] });

export const container = (name: string, project: string, more: Partial<Container> = {}): Container => ({
  id: `id of ${name}`,
  name,
  project,
  service: 'web',
  workingDir: `/deploy/${project}-id`,
  dependsOn: [],
  oneOff: false,
  state: 'running',
  health: 'none',
  networks: {},
  hostNetwork: false,
  links: [],
  aliases: {},
  startedAt: new Date(),
  restarts: 0,
  restartable: false,
  alwaysRestarted: false,
  healthTimeoutMs: 0,
  stopGraceSeconds: 10,
  exitCode: 0,
  image: 'i',
  imageId: 'sha256:i',
  number: 1,
  mounts: [],
  ...more,
});

/** Returns the journal of an operation that has started a restore step on `node`. */
export function journal(node: string, committed: boolean): string {
  const action: Action = { kind: 'restore', project: 'a', snapshots: {}, kept: {}, from: '', present: [] };
  const steps = [{ id: `restore@${node}`, node, title: 'restore', afterCommit: false, action }];
  const plan: Plan = { app: 'a', operation: 'restore', steps, warnings: [] };
  const entry = newJournalEntry({ requestId: 'r', coordinator: node, plan });
  return JSON.stringify({ ...entry, begun: steps.map(({ id }) => id), committed });
}

export interface NodeState {
  containers?: Container[];
  locked?: string[];
  consulIsAway?: boolean;
  /** The containers that other nodes report, or null if they do not respond. */
  elsewhere?: { app: string; state: string }[] | null;
  failing?: string[];
  /** The view that the node stored when it last ran. */
  remembered?: ClusterView;
  /** The journals by Consul key. */
  journals?: Record<string, string>;
  /** The volumes in the node's store. */
  present?: string[];
  /** The volumes in `present` that are only placeholders. */
  provisional?: string[];
  /** The short names of the volumes that each release's services use. */
  used?: string[];
}

/**
 * Returns the loop's dependencies for an empty node with nothing to do.
 * @param overrides replaces the defaults
 */
export function loopDeps(overrides: { [K in keyof ReconcileLoopDeps]?: unknown }): ReconcileLoopDeps {
  return {
    node: 'n1',
    deployRoot: '/deploy',
    engine: { containers: async () => [] },
    store: { list: async () => [], provisional: async () => [] },
    kv: { get: async () => undefined },
    locks: { holder: async () => undefined },
    outgoingMoves: { interrupted: () => undefined, end: async () => undefined },
    deployments: async () => () => [],
    regainImage: async () => false,
    remembered: undefined,
    isCurrent: () => true,
    isUnrecorded: () => false,
    changes: createWatched<void>(undefined),
    releases: {
      begin: () => undefined,
      isHere: async () => true,
      fetch: async () => expect.unreachable(),
      failed: () => undefined,
    },
    logger: createLogger({ level: 'silent' }),
    turns: createStepTurns(),
    ...overrides,
    lease: {
      covers: () => false,
      forbids: () => false,
      interruptionOf: () => undefined,
      ...(overrides.lease as object),
    },
  } as unknown as ReconcileLoopDeps;
}

/**
 * Boots node n1 with `stored` as its stored records. Returns its actions in order until its apps
 * have started, and the errors that it logged.
 */
export async function bootNode(stored: ClusterView, node: NodeState) {
  const {
    containers = [],
    locked = [],
    consulIsAway,
    elsewhere = [],
    failing = [],
    remembered,
    journals = {},
    present = [],
    provisional = [],
    used = [],
  } = node;
  const done: string[] = [];
  const errors: { app: string; msg: string }[] = [];
  const act = async (action: string) => {
    if (failing.includes(action)) throw new CoveyError('failed', `${action} does not work`);
    done.push(action);
  };
  const deps = loopDeps({
    engine: {
      containers: async ({ project }: { project?: string } = {}) =>
        containers.filter((each) => project === undefined || each.project === project),
      stopContainer: (id: string) => act(`stop ${id.replace('id of ', '')}`),
    },
    compose: {
      up: (directory, project, options) =>
        act(`up ${directory} ${project}${options?.underscores ? ' with underscores' : ''}`),
      // The directories stand for those of version 0.1.0, which did not pin releases. Existing
      // containers are started unchanged.
      start: (directory, project) => act(`start ${directory} ${project}`),
      images: async () => ({ web: { name: 'i', isNamed: true, isBuilt: false, pinned: undefined } }),
      config: async () => ({ services: {}, volumes: Object.fromEntries(used.map((name) => [name, {}])) }),
    } satisfies Partial<Compose>,
    store: { list: async () => present, provisional: async () => provisional },
    kv: {
      get: async (key: string) => {
        if (consulIsAway) throw new CoveyError('unavailable', 'no leader');
        const value = journals[key];
        return value === undefined ? undefined : { key, value, modifyIndex: 1, createIndex: 1 };
      },
    },
    locks: {
      holder: async (key: string) => {
        if (consulIsAway) throw new CoveyError('unavailable', 'no leader');
        return locked.includes(key) ? { node: 'n2' } : undefined;
      },
    },
    peer: () => ({
      Observe: async () => {
        if (elsewhere === null) throw new CoveyError('unavailable', 'no route');
        return { containers: elsewhere };
      },
    }),
    remembered,
    view: () => stored,
    isCurrent: () => false,
    logger: createLogger(
      { level: 'error' },
      { write: (line) => errors.push(JSON.parse(line) as { app: string; msg: string }) },
    ),
  });
  const loop = createReconcileLoop(deps);
  const stopping = new AbortController();
  const running = loop.run(stopping.signal);
  await loop.ready;
  stopping.abort();
  await running;
  return { done, errors };
}

/**
 * Runs one pass of the loop per view, a second apart, and waits for the resulting work.
 * @param beforePass receives the number of each pass, starting at 1
 */
export async function runPasses(
  views: readonly ClusterView[],
  overrides: Parameters<typeof loopDeps>[0],
  beforePass: (pass: number) => void = () => undefined,
): Promise<void> {
  const stopping = new AbortController();
  let pass = 0;
  const loop = createReconcileLoop(
    loopDeps({
      ...overrides,
      changes: {
        set: () => undefined,
        // Yields once for each pass.
        async *changes() {
          for (pass = 1; pass <= views.length; pass++) {
            beforePass(pass);
            yield;
          }
          stopping.abort();
        },
      },
      view: () => views[pass - 1],
    }),
  );
  await loop.run(stopping.signal);
}
