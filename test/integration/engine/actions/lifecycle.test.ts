import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createCompose } from '../../../../src/docker/compose/compose.ts';
import type { SecretFiles } from '../../../../src/docker/compose/secret-files.ts';
import { formatEnvFileLine } from '../../../../src/docker/compose/secret-variables.ts';
import { createDockerEngine } from '../../../../src/docker/engine.ts';
import { startStep } from '../../../../src/engine/actions/containers.ts';
import { haltStep, restartStep, resumeStep } from '../../../../src/engine/actions/lifecycle.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { dockerTools, TINY_IMAGE } from '../../../support/docker-tools.ts';
import type { StepFakes } from '../../../support/steps.ts';

const engine = createDockerEngine();
const signal = AbortSignal.timeout(300_000);
const project = `coveytest${randomBytes(3).toString('hex')}`;
const stored = new Map([['password', 'old']]);
let compose: ReturnType<typeof createCompose>;
let deps: StepFakes;
let root: string;
let directory: string;

const service = (restart: string) => `image: ${TINY_IMAGE}
    command: ['sh', '-c', 'trap "exit 143" TERM; while :; do sleep 0.05; done']
    network_mode: none
    restart: ${restart}`;

const COMPOSE_FILE = `services:
  web:
    ${service('always')}
    depends_on: [db]
    environment: { TOKEN: }
    secrets: [password]
  db:
    ${service('on-failure:3')}
    volumes: ['data:/data']
volumes: { data: }
secrets: { password: { external: true } }
`;

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'covey-lifecycle-'));
  directory = join(root, 'release');
  const secrets: SecretFiles = {
    directory: join(root, 'secrets'),
    findStored: async (_release, names) => names.filter((name) => stored.has(name)),
    withFiles: async ({ files }, work) => {
      for (const { path, name, isVariable } of files) {
        const value = stored.get(name) ?? '';
        await mkdir(dirname(path), { recursive: true });
        await rm(path, { force: true });
        await writeFile(path, isVariable ? formatEnvFileLine(name, value) : value);
      }
      return work();
    },
  };
  compose = createCompose({ ...(await dockerTools()), secrets });
  const cutover = { hold: 0, drain: 0 };
  deps = {
    compose,
    engine,
    secrets,
    savedSecrets: new Map(),
    cutover,
  } as unknown as StepFakes;
  await mkdir(directory);
  await writeFile(join(directory, 'compose.yml'), COMPOSE_FILE);
  await compose.pin(directory, project, { images: {}, logLimits: undefined }, { signal });
}, 300_000);

afterAll(async () => {
  await compose.down(directory, project, { removeVolumes: true });
  await rm(root, { recursive: true });
}, 120_000);

const options = { signal, report: () => undefined, mandate: { app: 'shop', fence: 1, operation: 'o' } };

/** Returns "SERVICE STATE POLICY" for each container. */
async function states(): Promise<string[]> {
  const containers = await engine.containers({ project, signal });
  const format = '{{.HostConfig.RestartPolicy.Name}}:{{.HostConfig.RestartPolicy.MaximumRetryCount}}';
  const { stdout } = await runCommand('docker', [
    'inspect',
    '--format',
    format,
    ...containers.map(({ id }) => id),
  ]);
  const policies = stdout.split('\n');
  return containers.map(({ service, state }, index) => `${service} ${state} ${policies[index]}`);
}

async function secretsInWeb(): Promise<string> {
  const script = 'echo "$(cat /run/secrets/password) $TOKEN"';
  return (await engine.exec(`${project}-web-1`, ['sh', '-c', script], { signal })).stdout.trim();
}

it('a deploy creates the container and the volume of a stopped dependency, and does not start it', async () => {
  await startStep.run(
    deps,
    { kind: 'start', folder: directory, project, newVolumes: [], only: ['web'] },
    options,
  );
  expect(await states()).toEqual(['db created on-failure:3', 'web running always:0']);
  expect(await engine.volumes({ project, signal })).toEqual([`${project}_data`]);
}, 120_000);

it('a restart passes changed and new secrets, and its undo brings the previous ones back', async () => {
  stored.set('password', 'new').set('TOKEN', 'added');
  const restart = { kind: 'restart' as const, folder: directory, project, only: ['web'] };
  await restartStep.run(deps, restart, options);
  expect(await secretsInWeb()).toBe('new added');
  expect(await restartStep.undo?.(deps, restart, undefined, options)).toEqual([
    expect.stringContaining('previous values'),
  ]);
  expect(await secretsInWeb()).toBe('old');
  expect(await states()).toEqual(['db created on-failure:3', 'web running always:0']);
}, 120_000);

it('a stop disables the policies with which Docker starts a container, and a start restores them', async () => {
  await haltStep.run(deps, { kind: 'halt', project }, options);
  expect(await states()).toEqual(['db created no:0', 'web exited unless-stopped:0']);
  await resumeStep.run(deps, { kind: 'resume', folder: directory, project, only: ['db'] }, options);
  expect(await states()).toEqual(['db running on-failure:3', 'web exited unless-stopped:0']);
  await resumeStep.run(deps, { kind: 'resume', folder: directory, project, only: ['web'] }, options);
  expect(await states()).toEqual(['db running on-failure:3', 'web running always:0']);
}, 120_000);
