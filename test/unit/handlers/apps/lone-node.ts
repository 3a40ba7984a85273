import { joinObservers } from '../../../../src/engine/operations/log.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import type { NodeStatus } from '../../../../src/generated/covey/v1/NodeStatus.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';

const EMPTY_SURVEY = {
  images: {},
  running: false,
  replicas: {},
  containers: [],
  holds: false,
  creates: false,
};

/**
 * Fakes node n2 with a record of the app `shop` in Consul. `done` collects the actions that the
 * node runs, and `written` its writes to Consul. With `isWanted`, another operation requests the
 * lock at the step `failsAt`.
 */
export function loneNode(
  overrides: object,
  {
    failsAt = '',
    isWanted = false,
    releases,
    others = {},
    known,
    nodeReports = [],
  }: {
    failsAt?: string;
    isWanted?: boolean;
    releases?: string;
    /** The records of other apps, by name. */
    others?: Readonly<Record<string, object>>;
    /** The last known state of `shop`, which is stored if Consul has a different record. */
    known?: string;
    /** The status that each node reports. */
    nodeReports?: readonly NodeStatus[];
  } = {},
) {
  const done: Action[] = [];
  const written: string[] = [];
  const logger = createLogger({ level: 'silent' });
  const record = {
    repo_url: 'https://git.example.com/shop',
    branch: 'master',
    master: 'n1',
    commit: 'c',
    deploy_id: 'id',
    balanced: { nodes: ['n1', 'n2'], services: ['web'], hosts: [] },
    ...overrides,
  };
  const entry = { key: 'app/shop', value: JSON.stringify(record), modifyIndex: 7, createIndex: 1 };
  const all = [
    entry,
    ...Object.entries(others).map(([name, overrides]) => ({
      ...entry,
      key: `app/${name}`,
      value: JSON.stringify({ ...record, ...overrides }),
    })),
  ];
  const entries: Record<string, object | undefined> = {
    'app/shop': entry,
    'covey/releases/shop': releases === undefined ? undefined : { value: releases, modifyIndex: 3 },
    'covey/known/shop': known === undefined ? undefined : { value: known, modifyIndex: 4 },
  };
  const preemption = new AbortController();
  const { signal } = preemption;
  const deps = fakeContext({
    node: 'n2',
    logger,
    kv: {
      list: async (prefix: string) => (prefix === 'app/' ? all : []),
      get: async (key: string) => entries[key],
      transaction: async (ops: { op: string; key: string }[]) => {
        written.push(...ops.map(({ op, key }) => `${op} ${key}`));
        return { ok: true, indexes: new Map([['covey/journal/shop', 9]]) };
      },
    },
    fenceWithoutLock: async () => (signal.aborted ? undefined : 5),
    acquire: async () => ({
      signal,
      fence: 1,
      guard: { op: 'check-session', key: 'lock/app/shop' },
      release: async () => undefined,
    }),
    members: async () => [],
    memory: { nodes: () => nodeReports },
    performerFor: () => ({
      run: async ({ action }: { action: Action }) => {
        done.push(action);
        if (action.kind === 'survey') return { ...EMPTY_SURVEY, volumes: action.volumes };
        if (action.kind !== failsAt)
          return action.kind === 'build'
            ? { images: {}, services: { db: 'sha256:9' }, added: [] }
            : undefined;
        if (isWanted) preemption.abort(new CoveyError('cancelled', 'shop is wanted by somebody else'));
        signal.throwIfAborted();
        throw new CoveyError('unavailable', `no ${failsAt}`);
      },
      undo: async () => undefined,
    }),
    peer: fakePeers({
      Hello: async () => ({ architecture: 'arm64' }),
    }),
    deployRoot: '/deploy',
    timeouts: { undo: 1_000, observe: 1_000, acknowledge: 1_000, hold: 1_000 },
    observer: joinObservers([], logger),
  });
  return { deps, done, written };
}

/** Returns a stored list of releases, given a map from deploy ID to commit. */
export const storedReleases = (commits: Readonly<Record<string, string>>): string =>
  JSON.stringify({
    releases: Object.entries(commits).map(([id, commit]) => ({
      record: { repo_url: 'u', branch: 'b', master: 'n1', deploy_id: id, commit },
      images: { node: 'n1', ids: {} },
      ended: null,
    })),
  });
