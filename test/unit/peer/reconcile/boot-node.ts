import { expect } from 'vitest';
import { type AppRecord, parseRecord } from '../../../../src/app/record.ts';
import type { View, ViewedApp } from '../../../../src/cluster/view.ts';
import type { Compose } from '../../../../src/docker/compose/compose.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { newEntry } from '../../../../src/engine/journal.ts';
import type { Action, Plan } from '../../../../src/engine/plan.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createWatched } from '../../../../src/lib/watched.ts';
import { createLoop, type LoopDeps } from '../../../../src/peer/reconcile/loop.ts';

export const app = (name: string, master: string, more: Partial<AppRecord> = {}): ViewedApp => ({
  name,
  index: 1,
  record: parseRecord(
    name,
    JSON.stringify({ repo_url: `https://h/${name}`, branch: 'm', master, deploy_id: 'id', ...more }),
  ),
});
export const broken = (name: string): ViewedApp => ({ name, index: 1, error: 'no JSON' });
export const view = (...apps: ViewedApp[]): View => ({ apps, maintenance: new Set(), members: [] });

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
  healthWithin: 0,
  grace: 10,
  exitCode: 0,
  image: 'i',
  imageId: 'sha256:i',
  number: 1,
  mounts: [],
  ...more,
});

/** What a coordinator left that had begun to restore on the node. */
export function journal(node: string, committed: boolean): string {
  const action: Action = { kind: 'restore', project: 'a', snapshots: {}, kept: {}, from: '', present: [] };
  const steps = [{ id: `restore@${node}`, node, title: 'restore', afterCommit: false, action }];
  const plan: Plan = { app: 'a', operation: 'restore', steps, warnings: [] };
  const entry = newEntry({ requestId: 'r', coordinator: node, plan });
  return JSON.stringify({ ...entry, begun: steps.map(({ id }) => id), committed });
}

export interface Node {
  containers?: Container[];
  locked?: string[];
  consulIsAway?: boolean;
  failing?: string[];
  /** What it knew when it last ran. */
  remembered?: View;
  /** What is in the journals of apps. */
  journals?: Record<string, string>;
  /** Volumes in its store. */
  present?: string[];
  /** Those of them that stand for what was to come. */
  provisional?: string[];
  /** Short names of those that the services of each release use. */
  used?: string[];
}

/**
 * What the loop of a node works with that has nothing, and on which nothing is to be done.
 * @param has what it has instead
 */
export function loopDeps(has: { [K in keyof LoopDeps]?: unknown }): LoopDeps {
  return {
    node: 'n1',
    deployRoot: '/deploy',
    engine: { containers: async () => [] },
    store: { list: async () => [], provisional: async () => [] },
    kv: { get: async () => undefined },
    locks: { holder: async () => undefined },
    lease: { covers: () => false, forbids: () => false },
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
    ...has,
  } as unknown as LoopDeps;
}

/**
 * Has node n1 come up with records that it remembers, and tells what was done until its apps had
 * been started, in order.
 */
export async function did(wanted: View, node: Node) {
  const {
    containers = [],
    locked = [],
    consulIsAway,
    failing = [],
    remembered,
    journals = {},
    present = [],
    provisional = [],
    used = [],
  } = node;
  const done: string[] = [];
  const errors: { app: string; msg: string }[] = [];
  const act = async (what: string) => {
    if (failing.includes(what)) throw new CoveyError('failed', `${what} does not work`);
    done.push(what);
  };
  const deps = loopDeps({
    engine: {
      containers: async ({ project }: { project?: string } = {}) =>
        containers.filter((each) => project === undefined || each.project === project),
      stopContainer: (id: string) => act(`stop ${id.replace('id of ', '')}`),
    },
    compose: {
      up: (folder, project, options) =>
        act(`up ${folder} ${project}${options?.underscores ? ' with underscores' : ''}`),
      // The folders are those of version 0.1.0, which sealed none: containers that are there are
      // started as they are.
      start: (folder, project) => act(`start ${folder} ${project}`),
      images: async () => ({ web: { name: 'i', isNamed: true, isBuilt: false, sealed: undefined } }),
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
    remembered,
    view: () => wanted,
    isCurrent: () => false,
    logger: createLogger(
      { level: 'error' },
      { write: (line) => errors.push(JSON.parse(line) as { app: string; msg: string }) },
    ),
  });
  const loop = createLoop(deps);
  const ended = new AbortController();
  const running = loop.run(ended.signal);
  await loop.begun;
  ended.abort();
  await running;
  return { done, errors };
}

/**
 * Has a loop look at these views, one after the other, a second apart, and ends when what was begun
 * then has ended.
 * @param atLook tells which look it is, from 1 on
 */
export async function looks(
  views: readonly View[],
  has: Parameters<typeof loopDeps>[0],
  atLook: (look: number) => void = () => undefined,
): Promise<void> {
  const enough = new AbortController();
  let look = 0;
  const loop = createLoop(
    loopDeps({
      ...has,
      changes: {
        set: () => undefined,
        // Taken once before each look.
        async *changes() {
          for (look = 1; look <= views.length; look++) {
            atLook(look);
            yield;
          }
          enough.abort();
        },
      },
      view: () => views[look - 1],
    }),
  );
  await loop.run(enough.signal);
}
