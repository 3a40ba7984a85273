import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { projectOf } from '../../../../src/app/identity.ts';
import type { Kv } from '../../../../src/consul/kv.ts';
import { createLocks } from '../../../../src/consul/lock.ts';
import { PINNED_FILE } from '../../../../src/docker/compose/pinned.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { runOperation } from '../../../../src/engine/operations/operation.ts';
import type { Performer } from '../../../../src/engine/runner.ts';
import type { MigrateRequest__Output } from '../../../../src/generated/covey/v1/MigrateRequest.ts';
import { migrateHandler } from '../../../../src/handlers/apps/migrate.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { snapshotSubvolume } from '../../../../src/volumes/btrfs.ts';
import { openVolumeStore, type VolumeStore } from '../../../../src/volumes/store.ts';
import type { TestConsul } from '../../../support/consul.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';
import { actionsWith, type StepFakes } from '../../../support/steps.ts';
import { mortalCoordinator } from '../mortal-coordinator.ts';

export const PROD = 'shop_prod.ddb14';
export const QUALIF = 'shop_qualif.ddb14';
export const MAINTENANCE = `maintenance/${QUALIF}`;
export const data = { prod: 'shopprodddb14_data', qualif: 'shopqualifddb14_data' };
export const config = { prod: 'shopprodddb14_config', qualif: 'shopqualifddb14_config' };
const call = { signal: new AbortController().signal, caller: { name: 'alice', role: 'operator' } } as const;

export const row = (store: VolumeStore, volume: string) =>
  readFile(path.join(store.volumePath(volume), 'row'), 'utf8');
export const snapshotRow = (store: VolumeStore, name: string) =>
  readFile(path.join(store.snapshotPath(name), 'row'), 'utf8');

/** Returns a request's reference to an app by name. */
export const name = (app: string) => ({ name: app, repo: '', branch: '' });

const noLeftovers = {
  foreign: [],
  maintenance: undefined,
  journal: undefined,
  locks: [undefined, undefined],
};
/** The data of both apps before a migration, with no leftovers of an operation. */
export const before = { ...noLeftovers, prod: ['prod', 'prod'], qualif: ['qualif', 'qualif'] };
export const after = { ...before, qualif: ['prod', 'qualif'] };

/**
 * Creates the volume stores of n1 (master of prod), n2 (master of qualif) and n4 (slave of qualif).
 * Each volume contains the name of its app. `scriptOutput` returns the arguments that the scripts received.
 */
export async function stage(kv: Kv, disk: string, directory: string) {
  const root = path.join(disk, directory);
  const stores = new Map<string, VolumeStore>();
  for (const node of ['n1', 'n2', 'n4']) {
    await mkdir(path.join(root, node), { recursive: true });
    stores.set(node, await openVolumeStore(path.join(root, node)));
  }
  const of = (node: string) => stores.get(node) as VolumeStore;
  const fill = async (node: string, volume: string, text: string) => {
    await of(node).create(volume);
    await writeFile(path.join(of(node).volumePath(volume), 'row'), text);
  };
  for (const volumes of [data, config]) {
    await fill('n1', volumes.prod, 'prod');
    await fill('n2', volumes.qualif, 'qualif');
  }
  const record = { repo_url: 'https://h/shop', deploy_id: 'id' };
  const prod = { ...record, branch: 'prod', master: 'n1', volumes: [data.prod, config.prod] };
  const volumes = [data.qualif, config.qualif];
  const qualif = { ...record, branch: 'qualif', master: 'n2', slave: 'n4', volumes };
  await kv.put(`app/${PROD}`, JSON.stringify(prod));
  await kv.put(`app/${QUALIF}`, JSON.stringify(qualif));
  const deployRoot = path.join(root, 'deploy');
  const release = path.join(deployRoot, `${QUALIF}-id`);
  for (const app of [PROD, QUALIF]) {
    await mkdir(path.join(deployRoot, `${app}-id`), { recursive: true });
    await writeFile(path.join(deployRoot, `${app}-id`, PINNED_FILE), '{}');
  }
  await writeFile(path.join(release, 'post_migrate.sh'), 'printf "<%s>" "$@" > said\n');
  await writeFile(path.join(release, 'update.sh'), 'cat said > both; printf "<%s>" "$@" >> both\n');
  return { of, deployRoot, scriptOutput: () => readFile(path.join(release, 'both'), 'utf8') };
}

type Stage = Awaited<ReturnType<typeof stage>>;

interface Options {
  /** The fault point at which the coordinator dies. */
  dies?: string;
  /** The step that fails after it has run. */
  fails?: string;
  dead?: string[];
  /** Called at each fault point. */
  meanwhile?: (point: string) => Promise<void>;
}

/** Returns the output of `docker compose config`. Only qualif marks `config` as nonmigrable. */
function composeConfig(project: string) {
  if (!project.startsWith('shop')) return { services: { web: {} } };
  const driver = 'ours';
  const label = { 'com.github.mlfmonde.cluster.nonmigrable': 'TRUE' };
  const labels = project.includes('qualif') ? label : {};
  // Current rules reject this URL, but a running release may predate them.
  const web = { environment: { CONSUL_CHECK_URLS: 'http://127.0.0.1:8500/' } };
  return { services: { web }, volumes: { data: { driver }, config: { driver, labels } } };
}

/** Creates a cluster with real volume stores and a real Consul. n3 is the coordinator. */
export function cluster(consul: TestConsul, kv: Kv, { of, deployRoot }: Stage, options: Options = {}) {
  const { dies = '', fails = '', dead = [], meanwhile = async () => {} } = options;
  const states = new Map([
    ['shopprodddb14', 'running'],
    ['shopqualifddb14', 'running'],
  ]);
  const coordinator = mortalCoordinator(kv, dies);
  const did: string[] = [];
  const actionsOf = (node: string) => {
    const containers = async ({ project = '' }: { project?: string; volume?: string }) => {
      const state = states.get(project);
      const web = {
        name: 'web',
        health: 'none',
        startedAt: new Date(0),
        image: 'web',
        imageId: 'i',
        state,
        service: 'web',
        workingDir: path.join(deployRoot, `${project === projectOf(PROD) ? PROD : QUALIF}-id`),
        dependsOn: [] as string[],
        mounts: [] as Container['mounts'],
        aliases: {},
      };
      return state === undefined ? [] : ([{ ...web, id: project }] as Container[]);
    };
    const end = async (project: string) => void states.set(project, 'exited');
    const engine = {
      containers,
      volumes: async () => of(node).list(),
      stoppingContainers: async () => [],
      stopContainer: end,
      removeContainer: end,
      tagImage: async () => undefined,
    };
    const compose = {
      up: async (_: string, project: string) => void states.set(project, 'running'),
      withSecrets: (_: string, __: string, work: () => Promise<void>) => work(),
      config: async (_: string, project: string) => composeConfig(project),
    };
    const handOff: StepFakes['handOff'] = async (volume, to, { snapshot, passing, mandate }) => {
      const name = snapshot ?? (await of(node).snapshot(volume));
      did.push(`${volume} to ${to} for ${mandate.app}${passing ? ', passing' : ''}`);
      await snapshotSubvolume(of(node).snapshotPath(name), of(to).snapshotPath(name), { readonly: true });
      return { snapshot: name, bytes: 1 };
    };
    const isPinned = () => false;
    const fakes = {
      engine,
      compose,
      store: of(node),
      handOff,
      isPinned,
      health: { timeout: 1_000, steady: 2_000 },
    };
    return actionsWith({
      ...fakes,
      cutover: { hold: 30_000 },
      driver: 'ours',
      dockerConfig: '',
    } as unknown as StepFakes);
  };
  const performer = ({ app, fence }: { app: string; fence: number }): Performer => {
    const actionOptions = (signal: AbortSignal) => ({
      signal,
      report: () => undefined,
      mandate: { app, fence, operation: 'o' },
    });
    return {
      run: async ({ id, node, action }, { signal }) => {
        did.push(`${id} under ${app}`);
        const result = await actionsOf(node).run(action, actionOptions(signal));
        if (id === fails) throw new CoveyError('failed', 'web exited with 3');
        return result;
      },
      undo: async ({ id, node, action }, result, { signal }) => {
        coordinator.assertAlive();
        if (dead.includes(node)) throw new CoveyError('unavailable', `${node} is dead`);
        did.push(`undo ${id}`);
        await actionsOf(node).undo(action, result, actionOptions(signal));
      },
    };
  };
  const deps = fakeContext({
    node: 'n3',
    logger: createLogger({ level: 'silent' }),
    kv: coordinator.kv,
    acquire: createLocks(consul.client).acquire,
    members: async () =>
      ['n1', 'n2', 'n3', 'n4'].map((name) => ({ name, state: dead.includes(name) ? 'failed' : 'alive' })),
    performerFor: performer,
    peer: fakePeers(),
    deployRoot,
    timeouts: { undo: 10_000, acknowledge: 1_000, observe: 1_000 },
    observer: { operation: () => undefined },
    faults: {
      reach: async (point: string) => {
        await meanwhile(point);
        await coordinator.reach(point);
      },
    },
  });
  const defaults = {
    source: name(PROD),
    target: name(QUALIF),
    noUpdate: false,
    wait: false,
    planOnly: false,
  };
  return {
    did,
    states,
    migrate: (overrides: Partial<MigrateRequest__Output> = {}) =>
      Array.fromAsync(migrateHandler(deps)({ ...defaults, requestId: '', ...overrides }, call)),
    /** Recovers the interrupted operation, as another peer or the start of a failover would. */
    recover: async ({ isMasterLost = false } = {}) => {
      coordinator.life.dead = false;
      const kind = isMasterLost ? 'deploy' : 'recover';
      const background = { by: 'n3', emit: () => undefined, signal: call.signal };
      const request = { app: QUALIF, kind, requestId: 'next', isMasterLost, ...background } as const;
      await runOperation(deps, request, async () => undefined);
    },
  };
}
