// An app with settings that is deployed by the steps of its master, without a cluster.
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { comparisonSchema, type ReleaseComparison } from '../../../src/app/changes/service-change.ts';
import { appSettingsSchema } from '../../../src/app/settings/settings.ts';
import { createCompose } from '../../../src/docker/compose/compose.ts';
import { writeReleaseSettings } from '../../../src/docker/compose/release-settings.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import type { Action } from '../../../src/engine/plan.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { dockerTools, TINY_IMAGE } from '../../support/docker-tools.ts';
import { actionsWith, type StepFakes } from '../../support/steps.ts';

export const engine = createDockerEngine();
export const docker = async (...args: string[]) => (await runCommand('docker', args)).stdout;

const signal = new AbortController().signal;
const options = { signal, report: () => undefined, mandate: { app: 'shop', fence: 1, operation: 'o' } };
const SERVICE = { image: TINY_IMAGE, command: ['/bin/sleep', '3600'], stop_signal: 'SIGKILL' };

const RESOLVE_SCRIPT = `
const resolver = new (require('node:dns').promises.Resolver)();
resolver.setServers(['127.0.0.11']);
Promise.all(process.argv.slice(1).map((name) => resolver.resolve4(name)))
  .then((all) => console.log(JSON.stringify(all.map((addresses) => addresses.sort().join()))));
`;

/** Creates an app, and an external network whose name sorts first, like that of the proxies. */
export async function createAddressApp() {
  const project = `coveytest${crypto.randomUUID().slice(0, 6)}`;
  const sharedNetwork = `covey-test-${project}`;
  const root = await mkdtemp(join(tmpdir(), 'covey-addresses-'));
  const settings = { ...(await dockerTools()), driver: 'local' };
  const compose = createCompose({ ...settings, createNetworks: engine.createPlainNetworks });
  const secrets = { directory: root, findStored: async () => [] };
  const store = { provisional: async () => [] };
  const mounts = { allow: () => undefined, revoke: () => undefined };
  const deps = { compose, engine, store, mounts, secrets, savedSecrets: new Map() };
  const actions = actionsWith(deps as unknown as StepFakes);
  await docker('network', 'create', sharedNetwork);
  onTestFinished(async () => {
    for (const { id } of await engine.containers({ project }))
      await engine.removeContainer(id, { force: true, anonymousVolumes: true });
    await engine.removeNetworks(project);
    await engine.removeNetwork(sharedNetwork);
    await rm(root, { recursive: true });
  }, 120_000);
  let current = '';

  async function writeRelease(declared: Record<string, object>, networks: object): Promise<string> {
    const dir = join(root, `${project}-${crypto.randomUUID()}`);
    const mapServices = <T>(map: (service: object) => T) =>
      Object.fromEntries(Object.entries(declared).map(([name, service]) => [name, map(service)]));
    const services = mapServices((service) => ({ ...SERVICE, ...service }));
    await mkdir(dir);
    await writeFile(join(dir, 'compose.yaml'), JSON.stringify({ services, networks }));
    const commit = 'git init -q && git add . && git -c user.name=t -c user.email=t@t commit -qm release';
    await runCommand('sh', ['-c', commit], { cwd: dir });
    await writeReleaseSettings(dir, { app: project, settings: appSettingsSchema.parse({}) });
    await compose.pin(dir, project, { images: mapServices(() => TINY_IMAGE), logLimits: undefined });
    return dir;
  }

  function planSteps(folder: string, comparison: ReleaseComparison, isStartFirst: boolean): Action[] {
    const stop = { kind: 'stop', folder: current, project, images: {}, running: true } as const;
    const start = { kind: 'start' as const, folder, project, newVolumes: [], inherits: true };
    if ('restartsAll' in comparison) return [stop, start];
    const namesOf = (...changes: string[]) =>
      comparison.services.filter(({ change }) => changes.includes(change)).map(({ service }) => service);
    const arriving = namesOf('added', 'replaced');
    const stopped = isStartFirst ? [] : namesOf('replaced', 'removed');
    const isCreated = comparison.services.every((each) => each.change === 'kept' || each.canCreateEarly);
    const scale = Object.fromEntries(arriving.map((name) => [name, namesOf('added').includes(name) ? 1 : 2]));
    const prepare = { folder, project, kept: namesOf('kept'), joining: [], newVolumes: [], isStartFirst };
    return [
      { kind: 'prepare', ...prepare, ...(isCreated && { scale }) },
      { ...stop, partial: { services: stopped, restarts: stopped, next: folder } },
      { ...start, partial: { services: arriving, stopped, starts: arriving, isCreated } },
    ];
  }

  async function compare(folder: string, services: readonly string[]): Promise<ReleaseComparison> {
    if (current === '') return { restartsAll: 'the app is new' };
    const containers = Object.fromEntries(services.map((name) => [name, `${project}-${name}-1`]));
    const unchanged = { images: {}, reasons: {}, unsetVariables: [], stopped: [] };
    const action: Action = { kind: 'compare', folder, project, before: current, containers, ...unchanged };
    return comparisonSchema.parse(await actions.run(action, options));
  }

  return {
    project,
    sharedNetwork,
    containerOf: (service: string) => `${project}-${service}-1`,

    /** Starts the first release on networks that Compose creates, as versions up to 0.4.0 did. */
    async startWithCompose(services: Record<string, object>) {
      current = await writeRelease(services, {});
      await createCompose(settings).up(current, project);
    },

    /** Creates the containers, as a new master does before a move holds requests. */
    async create(services: Record<string, object>) {
      const folder = await writeRelease(services, {});
      const data = { volumes: [], newVolumes: [], snapshots: {}, from: '' };
      await actions.run({ kind: 'create', folder, project, ...data, scripted: false }, options);
    },

    /** Deploys a release. With `isStartFirst`, the old containers remain. */
    async deploy(services: Record<string, object>, { networks = {}, isStartFirst = false } = {}) {
      const [previous, folder] = [current, await writeRelease(services, networks)];
      const comparison = await compare(folder, Object.keys(services));
      const steps = planSteps(folder, comparison, isStartFirst);
      for (const step of steps) await actions.run(step, options);
      current = folder;
      const undo = async () => {
        for (const step of steps.toReversed()) await actions.undo(step, undefined, options);
        current = previous;
      };
      return { comparison, undo };
    },

    run: (kind: 'resume' | 'restart', ...only: string[]) =>
      actions.run({ kind, folder: current, project, only }, options),

    /** Returns the addresses of each name, as the service `front` resolves them. */
    async resolve(...names: string[]): Promise<string[]> {
      const pid = await docker('inspect', '--format', '{{.State.Pid}}', `${project}-front-1`);
      const args = ['--target', pid, '--net', process.execPath, '-e', RESOLVE_SCRIPT, ...names];
      return JSON.parse((await runCommand('nsenter', args)).stdout);
    },
  };
}
