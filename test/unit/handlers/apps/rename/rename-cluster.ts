import { namedAppSource } from '../../../../../src/app/identity.ts';
import { parseRecord } from '../../../../../src/app/record.ts';
import { renameSecretsStep } from '../../../../../src/engine/actions/rename-secrets.ts';
import { runAutomaticOperation, runOperation } from '../../../../../src/engine/operations/operation.ts';
import type { Action } from '../../../../../src/engine/plan.ts';
import type { Performer } from '../../../../../src/engine/runner.ts';
import type { Progress } from '../../../../../src/generated/covey/v1/Progress.ts';
import type { RenameRequest__Output as RenameRequest } from '../../../../../src/generated/covey/v1/RenameRequest.ts';
import { renameHandler } from '../../../../../src/handlers/apps/rename/rename-handler.ts';
import { createSecretRenaming } from '../../../../../src/handlers/apps/rename/secrets.ts';
import { generateSecretKey } from '../../../../../src/handlers/secrets/vault/cipher.ts';
import { createVault } from '../../../../../src/handlers/secrets/vault/vault.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import type { CallContext } from '../../../../../src/rpc/handler.ts';
import { mortalCoordinator } from '../../../../integration/handlers/mortal-coordinator.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';
import { fakeMemory } from '../../../../support/memory.ts';
import { fakePeers } from '../../../../support/peers.ts';

export const signal = new AbortController().signal;
export const HOST = 'shop.base.example';
const NODES = ['n1', 'n2', 'n3'];
const caddyfileOf = (project: string) => `http://${HOST} {\n\treverse_proxy ${project}-web-1:80\n}`;
const outsideOf = (project: string) => ({ volumes: [`${project}_cache`], networks: [`${project}_default`] });

/** The record of `shop`, which has a replicated, a local and an anonymous volume. */
export const shopRecord = {
  repo_url: namedAppSource('shop').repo,
  branch: 'covey-up',
  master: 'n1',
  slave: 'n2',
  deploy_id: 'second',
  revision: 5,
  commit: 'c2',
  domains: [HOST],
  caddyfile: caddyfileOf('shop'),
  ct: { web: 'shop-web-1' },
  volumes: ['shop_data'],
  outside: outsideOf('shop'),
  settings: { source: { kind: 'upload', commit: 'c2' }, domains: [{ host: HOST }] },
};

export interface RenameScenario {
  record?: object;
  /** Further Consul keys. */
  keys?: Record<string, object | string>;
  /** The names on n3 that start with the new project. */
  leftovers?: string[];
  down?: string[];
  /** The fault point at which the coordinator dies. */
  dies?: string;
  /** The full name of the replicated volume under the new name. */
  volume?: string;
  /** The containers of further services under the new name. */
  containers?: Record<string, string>;
  /** A resource of the app that the app `blog` uses. */
  shared?: { kind: string; name: string };
  /** The fixed subnet of the app's network. */
  subnet?: string;
}

function resultOf(action: Action, { volume = 'store_data', containers, subnet }: RenameScenario): unknown {
  if (action.kind === 'fetch') return { commit: action.commit, hasSettings: true, isBounded: true };
  if (action.kind === 'writes') return { files: {} };
  if (action.kind === 'snapshot') return { snapshots: { shop_data: 'shop_data@now' } };
  if (action.kind === 'inspect')
    return {
      commit: action.commit,
      ...(action.owned && { takes: { cpus: 1, memory: 1024 } }),
      containers: { web: 'store-web-1', ...containers },
      volumes: [
        { short: 'data', full: volume, driver: 'ours', replicated: true, labels: {} },
        { short: 'cache', full: 'store_cache', driver: 'local', replicated: false, labels: {} },
      ],
      outside: outsideOf('store'),
      host: {
        ports: [],
        external: [],
        networks: subnet ? [{ name: 'store_default', services: ['web'], subnets: [{ subnet }] }] : [],
      },
      caddyfile: caddyfileOf('store'),
      urls: [`http://${HOST}`],
      domains: [HOST],
      haproxy: {},
      hasUpdateScript: true,
      hasPostMigrateScript: false,
      checkUrls: [],
      serviceJson: '',
      built: ['web'],
      unchanged: [],
    };
  if (action.kind !== 'survey') return undefined;
  const container = { name: 'shop-web-1', service: 'web', imageId: 'sha256:2' };
  const anonymous = {
    type: 'volume',
    source: 'a'.repeat(64),
    target: '/box',
    writable: true,
    isAnonymous: true,
  };
  return {
    volumes: action.volumes,
    outsideStore: { shop_cache: { driver: 'local', isPlain: true } },
    images: {},
    running: true,
    replicas: {},
    containers: [{ ...container, id: 'id', image: 'shop-web', spare: false, lasting: false }],
    mounted: [{ ...container, number: 1, mounts: [anonymous] }],
    holds: true,
    creates: false,
  };
}

/** Simulates three nodes with the app `shop`. The engine and the vault are real. */
export async function renameCluster(scenario: RenameScenario = {}) {
  const kv = fakeKv();
  const record = { ...shopRecord, ...scenario.record };
  const first = { ...record, deploy_id: 'first', commit: 'c1' };
  const images = (id: string) => ({ node: 'n1', ids: { 'shop-web': id }, services: { web: id } });
  const releases = [
    {
      record: first,
      images: images('sha256:1'),
      ended: { at: 1, snapshots: { shop_data: 'shop_data@then' } },
    },
    { record, images: images('sha256:2'), ended: null },
  ];
  const keys = { 'app/shop': record, 'covey/releases/shop': { releases }, ...scenario.keys };
  for (const [key, value] of Object.entries(keys))
    kv.write(key, typeof value === 'string' ? value : JSON.stringify(value));
  const key = generateSecretKey();
  const vault = createVault({
    node: 'n1',
    kv,
    keys: { of: async () => key, make: async () => key, spread: async () => [] },
  });
  await vault.set({ app: 'shop', name: 'password' }, Buffer.from('correct horse'), 'bob', signal);

  const secrets = createSecretRenaming(vault);
  const coordinator = mortalCoordinator(kv, scenario.dies);
  /** The actions that have run and are not undone, by step ID. */
  const applied = new Map<string, Action>();
  const failing = new Set<string>();
  /** The app's hold at the time of each undo, by step ID. */
  const holdsAtUndo = new Map<string, unknown>();
  const options = { signal, report: () => undefined, mandate: { app: 'shop', fence: 1, operation: 'o' } };
  const performer: Performer = {
    run: async ({ id, action }) => {
      coordinator.assertAlive();
      if (failing.has(id)) throw new CoveyError('unavailable', `${id} has failed.`);
      applied.set(id, action);
      if (action.kind === 'rename-secrets') return renameSecretsStep.run({ secrets }, action, options);
      return resultOf(action, scenario);
    },
    undo: async ({ id, action }) => {
      coordinator.assertAlive();
      holdsAtUndo.set(id, JSON.parse(kv.entries.get('covey/hold/shop')?.value ?? 'null'));
      applied.delete(id.replace(/^prepare-/, ''));
      if (action.kind === 'rename-secrets')
        await renameSecretsStep.undo?.({ secrets }, action, undefined, options);
    },
  };
  const report = {
    entries: [{ key: 'peer', value: '{"version":"1","address":""}' }],
  };
  const deps = fakeContext({
    node: 'n3',
    kv: coordinator.kv,
    vault,
    deployRoot: '/deploy',
    memory: fakeMemory({
      nodes: scenario.shared
        ? [{ name: 'n1', outsideUses: [{ app: 'blog', resources: [scenario.shared] }] }]
        : [],
    }),
    gossip: { states: () => new Map(NODES.map((node) => [node, report])), contacts: () => new Map() },
    members: async () =>
      NODES.map((name) => ({
        name,
        address: '10.0.0.1',
        state: scenario.down?.includes(name) ? 'failed' : 'alive',
      })),
    acquire: async (lock: string) => ({
      key: lock,
      signal,
      fence: 1,
      guard: { op: 'check-session', key: lock, session: 's' },
      release: async () => undefined,
    }),
    performerFor: () => performer,
    peer: fakePeers({
      Hello: async () => ({ architecture: 'amd64' }),
      AwaitGeneration: async () => ({}),
      ProjectNames: async (node) => ({ names: node === 'n3' ? (scenario.leftovers ?? []) : [] }),
    }),
    faults: { reach: coordinator.reach },
    observer: { operation: () => undefined },
    timeouts: { undo: 1_000, observe: 1_000, examine: 1_000, acknowledge: 1_000, hold: 1_000 },
  });

  return {
    kv,
    deps,
    vault,
    applied,
    failing,
    holdsAtUndo,
    /** Returns the sorted Consul keys that contain an app's name. */
    keysOf: (app: string) => [...kv.entries.keys()].filter((each) => each.split('/').includes(app)).sort(),
    json: (name: string) => JSON.parse(kv.entries.get(name)?.value ?? 'null'),
    recordOf: (app: string) => parseRecord(app, kv.entries.get(`app/${app}`)?.value ?? ''),
    async rename(fields: Partial<RenameRequest> = {}): Promise<Progress[]> {
      const defaults = { app: 'shop', newName: 'store', newDomain: false, wait: false, planOnly: false };
      const call = { signal, caller: { name: 'alice', role: 'operator' } } as CallContext;
      return Array.fromAsync(renameHandler(deps)({ ...defaults, requestId: 'third', ...fields }, call));
    },
    /** Recovers the operation, as another peer does after the coordinator has died. */
    async recover(app = 'shop'): Promise<void> {
      coordinator.life.dead = false;
      await runAutomaticOperation(deps, { app, kind: 'recover', signal }, async () => undefined);
    },
    /** Runs the recovery that precedes a manual failover, which does not wait for the master. */
    async recoverWithoutMaster(): Promise<void> {
      coordinator.life.dead = false;
      const request = { app: 'shop', requestId: 'failover', by: 'alice', signal, emit: () => undefined };
      await runOperation(deps, { ...request, kind: 'deploy', isMasterLost: true }, async () => undefined);
    },
  };
}
