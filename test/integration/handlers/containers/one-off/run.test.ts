import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { projectOf } from '../../../../../src/app/identity.ts';
import { lockKey } from '../../../../../src/app/keys.ts';
import { deployDirectory } from '../../../../../src/app/record.ts';
import { appSettingsSchema } from '../../../../../src/app/settings/settings.ts';
import { createCompose } from '../../../../../src/docker/compose/compose.ts';
import { writeReleaseSettings } from '../../../../../src/docker/compose/release-settings.ts';
import { createDockerEngine } from '../../../../../src/docker/engine.ts';
import { retainedImageRepository } from '../../../../../src/docker/images/image-name.ts';
import { loadHistory } from '../../../../../src/engine/operations/log.ts';
import type { RunInput } from '../../../../../src/generated/covey/v1/RunInput.ts';
import type { RunStart } from '../../../../../src/generated/covey/v1/RunStart.ts';
import { createActiveRuns } from '../../../../../src/handlers/containers/one-off/active-runs.ts';
import { containerRunHandler, runHandler } from '../../../../../src/handlers/containers/one-off/run.ts';
import { createTemporaryContainers } from '../../../../../src/handlers/containers/one-off/temporary-containers.ts';
import { runCommand } from '../../../../../src/lib/command.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import { clusterMethods } from '../../../../../src/rpc/proto.ts';
import { dockerTools, TINY_IMAGE } from '../../../../support/docker-tools.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';
import { app, cleanup, fakeMembers, startNodes, useNodes } from '../app-nodes.ts';
import { collectOutput, readUntil, sh, stdin } from '../exec-nodes.ts';

useNodes();

const engine = createDockerEngine();
const logger = createLogger({ level: 'silent' });
const { signal } = new AbortController();

const COMPOSE_FILE = `services:
  web:
    image: ${TINY_IMAGE}
    entrypoint: [/bin/sh, -c, 'export VIA=entrypoint; exec "$$@"', sh]
    hostname: web
    restart: always
    mem_limit: 64m
    ports: ["127.0.0.1::80"]
    environment: { KEPT: "a$$b", REPLACED: old }
    volumes: ["data:/data"]
    networks: [front, back]
    configs: [{ source: motd, target: /new/directory/motd }]
  same-image: { image: "${TINY_IMAGE}", profiles: [tools], volumes: ["data:/data"], depends_on: [web] }
  pulled: { image: "PULLED", profiles: [tools], network_mode: none }
  built:
    build: { dockerfile_inline: "FROM ${TINY_IMAGE}\\nENV BUILT=yes" }
    profiles: [tools]
    network_mode: none
  own-volume: { image: "${TINY_IMAGE}", profiles: [tools], volumes: ["own:/own"] }
  unscaled: { image: "${TINY_IMAGE}", scale: 0, volumes: ["kept:/kept", "./uploads:/uploads"] }
  uploader: { image: "${TINY_IMAGE}", profiles: [tools], volumes: ["./uploads:/uploads"] }
  dependent: { image: "${TINY_IMAGE}", profiles: [tools], depends_on: [built] }
configs:
  motd: { content: copied }
volumes:
  data:
  own:
  kept:
networks:
  front:
  back: { internal: true }
`;

/** Pins a release on node2 without starting it, so that it has neither networks nor volumes yet. */
async function startStoppedApp({
  owner,
  hasSettings,
}: {
  owner?: string | undefined;
  hasSettings?: boolean;
} = {}) {
  const deployRoot = await mkdtemp(join(tmpdir(), 'covey-run-'));
  cleanup.add(() => rm(deployRoot, { recursive: true }));
  const project = projectOf(app);
  const record = { repo_url: 'https://h/shop', branch: 'master', master: 'node2', deploy_date: '1' };
  const directory = deployDirectory(deployRoot, app, record);
  await mkdir(directory);
  const pulled = `127.0.0.1:1/${project}:1`;
  await writeFile(join(directory, 'compose.yaml'), COMPOSE_FILE.replace('PULLED', pulled));
  cleanup.add(async () => {
    for (const name of [pulled, ...(await engine.imageNames(retainedImageRepository(project)))])
      await engine.untagImage(name);
  });
  if (hasSettings) {
    await mkdir(join(directory, '.git'));
    await writeReleaseSettings(directory, { app, settings: appSettingsSchema.parse({}) });
  }
  const compose = createCompose({
    ...(await dockerTools()),
    driver: 'local',
    env: { COMPOSE_BAKE: 'false' },
  });
  await compose.pin(directory, project, {
    images: { web: TINY_IMAGE, unscaled: TINY_IMAGE },
    logLimits: undefined,
  });
  const kv = fakeKv();
  kv.write(`app/${app}`, JSON.stringify({ ...record, owner }));
  // The label has a value of its own, so that no sweep removes the containers of another test.
  const temporary = createTemporaryContainers({ node: project, engine, logger });
  cleanup.add(async () => {
    await temporary.close();
    await compose.down(directory, project, { removeVolumes: true });
  });
  const runs = createActiveRuns({ node: 'node2', kv, temporary });
  const deps = { kv, logger, engine, compose, deployRoot, runs, members: fakeMembers() };
  const { node1 } = await startNodes((node, peer) => ({
    Cluster: { Run: runHandler({ ...deps, node, peer }) },
    Peer: {
      ContainerRun: containerRunHandler({
        ...deps,
        node,
        forbids: () => false,
        regainImage: async () => false,
        trackPull: (_names, pull) => pull(),
      }),
    },
  }));
  const open = (start: RunStart, ...inputs: RunInput[]) =>
    node1.exchange(clusterMethods.Run, async function* () {
      yield { start: { app, service: 'web', ...start } };
      yield* inputs;
    });
  return { kv, runs, open, project, pulled, containers: () => engine.containers({ project }) };
}

test('runs a command with the settings of a stopped service, and leaves only a history entry', async () => {
  const { open, containers, kv } = await startStoppedApp();
  const script = 'cat - /new/directory/motd; echo " $VIA $KEPT $REPLACED $PWD" >&2; echo x > /data/f; exit 7';
  const start = { argv: sh(script, 'a-password'), environment: ['REPLACED=new'], workdir: '/data' };
  expect(await collectOutput(open(start, stdin('input ')))).toEqual({
    stdout: 'input copied',
    stderr: ' entrypoint a$b new /data\n',
    exitCode: 7,
  });
  expect(await containers()).toEqual([]);
  const missing = await collectOutput(open({ entrypoint: [''], argv: ['no-such-program'] }));
  expect(missing).toMatchObject({ exitCode: 127, stderr: expect.stringContaining('no-such-program') });
  expect(await containers()).toEqual([]);
  const history = await loadHistory(kv, app, signal);
  expect(history).toMatchObject([{ operation: 'run', by: 'alice', outcome: 'failed', light: true }, {}]);
  expect(JSON.stringify(history)).not.toContain('a-password');
});

test('a one-off container with a terminal takes no traffic, and is removed before a stop step', async () => {
  const { open, containers, kv, runs, project } = await startStoppedApp();
  const argv = sh('trap "exit 0" INT TERM; test -t 0 && echo terminal; sleep 600 & wait');
  const outputs = open({ argv, tty: true, size: { rows: 30, columns: 90 }, user: '1234' });
  await readUntil(outputs, 'terminal');
  const [container, ...others] = await containers();
  expect(others).toEqual([]);
  expect(container).toMatchObject({
    oneOff: true,
    restartable: false,
    mounts: [{ name: `${project}_data` }],
  });
  expect(Object.keys(container?.networks ?? {}).sort()).toEqual([`${project}_back`, `${project}_front`]);
  expect(
    Object.values(container?.aliases ?? {})
      .flat()
      .join(),
  ).not.toMatch(/(^|,)web\b/);
  const [info] = JSON.parse((await runCommand('docker', ['inspect', container?.id ?? ''])).stdout);
  expect(info).toMatchObject({ Config: { User: '1234' }, HostConfig: { Memory: 64 * 1024 * 1024 } });
  expect(Object.keys(info.HostConfig.PortBindings ?? {})).toEqual([]);
  expect(info.NetworkSettings.Networks[`${project}_back`].Links.join()).toContain(`web.${project}:web`);

  const value = JSON.stringify({ node: 'node1', operation: 'deploy', requestId: 'r1', since: 'now' });
  const key = lockKey(app);
  kv.entries.set(key, { key, value, session: 'session', modifyIndex: 1, createIndex: 1 });
  await runs.beforeStep(app, { kind: 'stop' }, signal);
  expect(await containers()).toEqual([]);
  await expect(collectOutput(outputs)).rejects.toMatchObject({
    code: 'locked',
    message: expect.stringContaining(`terminated, because ${app} is being deployed`),
  });
  await expect(collectOutput(open({ argv }))).rejects.toMatchObject({ code: 'locked' });
});

test('rejects an unknown service and invalid requests without creating a container', async () => {
  const { open, containers } = await startStoppedApp();
  const cases: [RunStart, string, string][] = [
    [{ argv: ['ls'], service: 'db' }, 'not-found', 'has no service db'],
    [{ argv: ['ls'], service: 'constructor' }, 'not-found', 'has no service constructor'],
    [{ argv: [] }, 'invalid', 'must name a command'],
    [{ argv: ['ls'], workdir: 'data' }, 'invalid', 'absolute path'],
    [{ argv: ['ls'], environment: ['NAME'] }, 'invalid', 'NAME=value'],
  ];
  for (const [start, code, text] of cases)
    await expect(collectOutput(open(start))).rejects.toMatchObject({
      code,
      message: expect.stringContaining(text),
    });
  expect(await containers()).toEqual([]);
});

test.for([false, true])(
  'a service of an inactive profile gets its image once, and shares the volumes of the app (settings: %s)',
  {
    timeout: 120_000,
  },
  async (hasSettings) => {
    const { open, containers, pulled } = await startStoppedApp({ hasSettings });
    const run = (service: string, script: string) => collectOutput(open({ service, argv: sh(script) }));
    expect(await run('same-image', 'echo shared > /data/f')).toEqual({ stdout: '', stderr: '', exitCode: 0 });
    expect(await run('web', 'cat /data/f')).toMatchObject({ stdout: 'shared\n' });
    expect(await run('built', 'echo $BUILT')).toMatchObject({
      stdout: 'yes\n',
      stderr: expect.stringContaining('Building'),
    });
    expect(await run('built', 'echo $BUILT')).toMatchObject({ stdout: 'yes\n', stderr: '' });
    // The registry refuses every connection.
    await expect(run('pulled', 'true')).rejects.toMatchObject({ code: 'failed' });
    await engine.tagImage((await engine.imageId(TINY_IMAGE)) ?? '', pulled);
    expect(await run('pulled', 'echo local')).toMatchObject({ stdout: 'local\n', exitCode: 0 });
    expect(await containers()).toEqual([]);
  },
);

test.each([
  ['own-volume', undefined, 'volume own'],
  ['dependent', undefined, 'depends on built'],
  ['built', 'acme', 'tenant'],
  ['pulled', 'acme', 'tenant'],
])('the inactive service %s of the owner %s is refused with advice', async (service, owner, reason) => {
  const { open } = await startStoppedApp({ owner });
  await expect(collectOutput(open({ service, argv: ['true'] }))).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining(reason),
    hint: expect.stringContaining('`profiles`'),
  });
});

test('a service with `scale: 0` runs with its own volume, and an inactive one shares its data directory', async () => {
  const { open, project } = await startStoppedApp({ hasSettings: true });
  const run = (service: string, script: string) => collectOutput(open({ service, argv: sh(script) }));
  await run('uploader', 'echo uploaded > /uploads/f');
  expect(await run('unscaled', 'cat /uploads/f > /kept/f; cat /kept/f')).toMatchObject({
    stdout: 'uploaded\n',
  });
  const filters = ['--filter', `name=${project}_`, '--filter', 'label=covey.replicate'];
  const { stdout } = await runCommand('docker', ['volume', 'ls', '--quiet', ...filters]);
  expect(stdout).toContain(`${project}_kept`);
  expect(stdout).toContain('uploads');
});
