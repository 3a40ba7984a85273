import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, it } from 'vitest';
import { runCommand } from '../../../../src/lib/command.ts';
import { TINY_IMAGE } from '../../../support/docker-tools.ts';
import { compose, dir, dockerConfig, project, useCompose, write } from '../compose-fixture.ts';
import { FILES, SERVICES, TOP_LEVEL } from './model-cases.ts';

useCompose();

const pin = () => compose.pin(dir, project, { images: {}, logLimits: undefined });
const plainCompose = async (...args: string[]) => {
  const options = { cwd: dir, env: { DOCKER_CONFIG: dockerConfig } };
  return (await runCommand('docker', ['compose', '--project-name', project, ...args], options)).stdout;
};

const composeFile = (services: Record<string, string>) => {
  const lines = Object.entries(services).map(([name, keys]) => `  ${name}: {image: ${TINY_IMAGE}, ${keys}}`);
  return `services:\n${lines.join('\n')}\n`;
};

/** Compose's own view of the project, without the names and links that covey adds on purpose. */
async function loadedModel() {
  const ownName = (text: unknown) => typeof text === 'string' && text.includes(`.${project}`);
  const printed = await plainCompose('config', '--format', 'json');
  return JSON.parse(printed, (key, value, context?: { source?: string }) => {
    if (typeof value === 'number') return context?.source;
    if (key === 'x-covey-source' || key === 'covey.pre-stop') return undefined;
    if (key === 'aliases' || key === 'external_links') return value.every(ownName) ? undefined : value;
    const isEmptyMap = value !== null && !Array.isArray(value) && JSON.stringify(value) === '{}';
    if (isEmptyMap && key === 'labels') return undefined;
    return isEmptyMap && key === 'default' ? null : value;
  });
}

it('compose loads the same model from the written file as from the original, for every key', async () => {
  for (const [name, text] of Object.entries(FILES)) await write(name, text);
  await write('compose.yaml', `${composeFile(SERVICES)}${TOP_LEVEL}`);
  const original = await loadedModel();
  expect(Object.keys(original.services)).toHaveLength(Object.keys(SERVICES).length);
  const declared = await compose.config(dir, project);
  await pin();
  expect(await loadedModel()).toEqual(original);
  expect(await compose.config(dir, project)).toEqual(declared);
});

it('Docker gets the same container from the written file as from the original', async () => {
  const web = `command: [/bin/sleep, "$$1"], entrypoint: [], network_mode: none, stop_grace_period: 0s,
    ulimits: {core: 0, nofile: {soft: 0, hard: 1024}}, mem_limit: 64m, memswap_limit: -1,
    environment: {"A$B": "$$C", D: "\\u0085\\u007f", E: ""}, labels: ["f$$g=0"], init: false`;
  await write('compose.yaml', composeFile({ web }));
  const inspect = async () => {
    const [{ Config, HostConfig }] = JSON.parse(
      (await runCommand('docker', ['inspect', `${project}-web-1`])).stdout,
    );
    const labels = Object.entries(Config.Labels).filter(([key]) => !key.startsWith('com.docker.'));
    const ulimits = HostConfig.Ulimits.map((limit: object) => JSON.stringify(limit)).sort();
    return {
      config: { ...Config, Hostname: '', Env: Config.Env.toSorted(), Labels: labels },
      host: { ...HostConfig, Ulimits: ulimits },
    };
  };
  try {
    await plainCompose('create');
    const original = await inspect();
    await plainCompose('down');
    await pin();
    await compose.create(dir, project);
    expect(await inspect()).toEqual(original);
  } finally {
    await runCommand('docker', ['rm', '--force', `${project}-web-1`]);
  }
});

it('inactive profiles that conflict or have a missing env_file do not fail the release', async () => {
  await write('.env', 'COMPOSE_PROFILES=cpu\n');
  const services = {
    cpu: 'profiles: [cpu], container_name: model',
    gpu: 'profiles: [gpu], container_name: model',
    debug: 'profiles: [debug], env_file: debug.env',
    tool: 'profiles: [tools]',
  };
  await write('compose.yaml', composeFile(services));
  await pin();
  expect(await plainCompose('config', '--services')).toBe('cpu');
  expect(await plainCompose('--profile', 'tools', 'config', '--services')).toBe('tool');
  expect(await readFile(path.join(dir, 'covey.compose.yml'), 'utf8')).not.toContain('debug');
});

it('rejects build.ssh with a key file, which compose cannot print', async () => {
  await write('compose.yaml', composeFile({ web: 'build: {context: ., ssh: [deploy=./key]}' }));
  await expect(compose.config(dir, project)).rejects.toMatchObject({
    code: 'invalid',
    message: '`build.ssh` with a key file is not supported.',
  });
});
