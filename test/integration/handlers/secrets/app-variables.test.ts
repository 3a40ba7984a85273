import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { appSettingsSchema, type VariablesReference } from '../../../../src/app/settings/settings.ts';
import { createCompose } from '../../../../src/docker/compose/compose.ts';
import { removeCoveyFiles } from '../../../../src/docker/compose/release-files.ts';
import { writeReleaseSettings } from '../../../../src/docker/compose/release-settings.ts';
import { createAppVariables } from '../../../../src/handlers/secrets/variable-versions.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { kv } from '../../../support/consul-fixture.ts';
import { dockerTools, TINY_IMAGE } from '../../../support/docker-tools.ts';
import { cleanup, logLines, startNode, useNodes } from './secret-nodes.ts';

useNodes();

const { signal } = new AbortController();
const app = `coveytest${randomBytes(3).toString('hex')}`;
const container = `${app}-web-1`;
let dockerConfig: string;
beforeAll(async () => {
  ({ dockerConfig } = await dockerTools());
}, 300_000);

/** Every value contains this text, so that one search finds any of them. No ciphertext in base64 has an underscore. */
const MARK = 'hush_';
const AWKWARD = ` ${MARK} $HOME \${X} $$ "double" 'single' # \\n \\ é☃\nsecond line\\`;
const NO_CHANGES = { files: [], set: [], unset: [], generate: [] };

const COMPOSE_FILE = `x-shared: &shared
  VIA_ANCHOR: \${AWKWARD}
services:
  web:
    image: ${TINY_IMAGE}
    network_mode: none
    stop_grace_period: 0s
    command: [/bin/sh, -c, "exec sleep 600", "\${AWKWARD}"]
    env_file: [.env, {path: conf/raw.env, format: raw}]
    environment:
      <<: *shared
      URL: postgres://shop:\${AWKWARD}@db/shop
      VALUELESS:
      EMPTY_REFERENCE: \${EMPTY}
      RESERVED: \${LD_PRELOAD} \${PATH}
      LITERAL: as written
    labels: {note: "\${AWKWARD}"}
    healthcheck: {test: [CMD, /bin/sh, -c, "exit 0", "\${AWKWARD}"], interval: 1h}
    secrets: [token]
    configs: [inline]
    volumes: ["./conf:/conf:ro", "./.env:/dot.env:ro"]
  other:
    image: ${TINY_IMAGE}
    network_mode: none
    stop_grace_period: 0s
    command: /bin/sh -c "exec sleep 600" \${SPLIT}
    env_file: other.env
  task: {image: ${TINY_IMAGE}, profiles: [tools], network_mode: none, environment: {A: "\${UNUSED:?}"}}
secrets:
  token: {environment: AWKWARD}
configs:
  inline: {content: "<\${AWKWARD}>"}
`;

const pairs = (values: Record<string, string>) =>
  Object.entries(values).map(([name, value]) => ({ name, value: Buffer.from(value) }));

async function inspect(name: string) {
  const [{ Id: id, Config: config }] = JSON.parse((await runCommand('docker', ['inspect', name])).stdout);
  const env = Object.fromEntries(config.Env.map((line: string) => line.split(/=(.*)/s, 2)));
  return { id, config, env };
}

const readInContainer = async (path: string) =>
  (await runCommand('docker', ['exec', container, '/bin/sh', '-c', `cat ${path}; echo -n .`])).stdout.slice(
    0,
    -1,
  );

async function filesContaining(text: string, directory: string): Promise<string[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  const paths = entries.flatMap((each) => (each.isFile() ? [join(each.parentPath, each.name)] : []));
  const contents = await Promise.all(paths.map((path) => readFile(path, 'utf8')));
  return paths.filter((_, index) => contents[index]?.includes(text));
}

it('variables reach containers unchanged by every route, and appear in no file, log or Consul key', {
  timeout: 240_000,
}, async () => {
  let isConsulDown = false;
  const get: typeof kv.get = async (...args) => {
    if (isConsulDown) throw new CoveyError('unavailable', 'Consul does not respond.');
    return kv.get(...args);
  };
  const node = await startNode('node1', { kv: { ...kv, get } });
  const variables = createAppVariables({ kv, vault: node.vault });
  const compose = createCompose({
    dockerConfig,
    secrets: node.files,
    variables: node.files.variables,
    driver: 'local',
  });
  const root = await mkdtemp(join(tmpdir(), 'covey-deploy-'));
  cleanup.add(() => rm(root, { recursive: true }));
  cleanup.add(async () => void (await runCommand('docker', ['rm', '--force', container, `${app}-other-1`])));
  const createRelease = async (id: string, reference: VariablesReference | undefined) => {
    const dir = join(root, `${app}-${id}`);
    for (const [name, text] of Object.entries({ 'compose.yml': COMPOSE_FILE, 'conf/app.conf': 'x' })) {
      await mkdir(dirname(join(dir, name)), { recursive: true });
      await writeFile(join(dir, name), text);
    }
    await writeReleaseSettings(dir, { app, settings: appSettingsSchema.parse({ variables: reference }) });
    return dir;
  };
  const pinOptions = { images: { web: TINY_IMAGE, other: TINY_IMAGE }, logLimits: undefined };

  const dotEnv = {
    AWKWARD,
    EMPTY: '',
    SHARED: `${MARK}-1`,
    OVERRIDDEN: `${MARK}-file`,
    SPLIT: `${MARK}\\ a b`,
  };
  const files = [
    { path: '.env', variables: pairs(dotEnv) },
    { path: 'conf/raw.env', variables: pairs({ RAW: AWKWARD }) },
    { path: 'other.env', variables: pairs({ SHARED: `${MARK}-2`, OVERRIDDEN: `${MARK}-other` }) },
  ];
  const set = pairs({
    OVERRIDDEN: `${MARK}-name`,
    VALUELESS: AWKWARD,
    LD_PRELOAD: `/${MARK}.so`,
    PATH: '/bin',
    'other:OWN': AWKWARD,
  });
  const first = await variables.change({ app }, undefined, { ...NO_CHANGES, files, set }, 'alice', signal);
  const dir = await createRelease('1', first);
  const declared = await compose.config(dir, app);
  expect(declared).toMatchObject({ 'x-covey-summary': { problems: [] } });
  await compose.pin(dir, app, pinOptions);
  expect(await compose.config(dir, app)).toEqual(declared);
  expect(Object.keys(await compose.images(dir, app))).toEqual(['other', 'web']);
  await compose.up(dir, app);

  const web = await inspect(container);
  expect(web.env).toMatchObject({
    ...dotEnv,
    OVERRIDDEN: `${MARK}-name`,
    RAW: AWKWARD,
    VIA_ANCHOR: AWKWARD,
    URL: `postgres://shop:${AWKWARD}@db/shop`,
    VALUELESS: AWKWARD,
    EMPTY_REFERENCE: '',
    RESERVED: `/${MARK}.so /bin`,
  });
  expect([web.config.Cmd.at(-1), web.config.Healthcheck.Test.at(-1)]).toEqual([AWKWARD, AWKWARD]);
  expect(web.config.Labels).toMatchObject({ note: AWKWARD, 'com.docker.compose.project.working_dir': dir });
  expect(await readInContainer('/run/secrets/token')).toBe(AWKWARD);
  expect(await readInContainer('/inline')).toBe(`<${AWKWARD}>`);
  expect(await readInContainer('/dot.env')).toContain(`\nSHARED=${MARK}-1\n`);
  expect(await readInContainer('/conf/raw.env')).toContain(`RAW=" ${MARK}`);
  const other = await inspect(`${app}-other-1`);
  expect(other.env).toMatchObject({ SHARED: `${MARK}-2`, OVERRIDDEN: `${MARK}-name`, OWN: AWKWARD });
  expect(JSON.stringify([web.env, await readInContainer('/dot.env')])).not.toContain('OWN');
  expect(other.env).not.toHaveProperty('VALUELESS');
  expect(other.config.Cmd.slice(-2)).toEqual([`${MARK} a`, 'b']);

  // A manual command gets the same model from memory, and fails after a boot has emptied that.
  const manual = (...args: string[]) =>
    runCommand('docker', ['compose', ...args, 'up', '--detach'], {
      cwd: dir,
      env: { DOCKER_CONFIG: dockerConfig },
      accept: [0, 1, 14, 15],
    });
  expect((await manual()).exitCode).toBe(0);
  expect((await manual('--file', 'covey.compose.yml')).stderr).toContain('COVEY_VALUE_');
  await rm(join(node.files.directory, app), { recursive: true });
  expect((await manual()).stderr).toContain('covey.values.yml');
  isConsulDown = true;
  await compose.up(dir, app);
  isConsulDown = false;
  expect((await inspect(container)).id).toBe(web.id);

  // A value that reaches a service only as a file changes that service and no other.
  const changes = { ...NO_CHANGES, set: pairs({ RAW: `${MARK}-new` }) };
  const next = await createRelease('2', await variables.change({ app }, first, changes, 'alice', signal));
  const [before, after] = [declared, await compose.config(next, app)].map((model) => Object(model).services);
  expect(after.web['x-covey-files']).not.toEqual(before.web['x-covey-files']);
  expect(after.other).toEqual(before.other);
  await node.vault.rotate(signal);
  expect(await compose.config(dir, app)).toEqual(declared);

  expect(await readFile(join(dir, 'covey.compose.yml'), 'utf8')).toContain('"LITERAL": "as written"');
  expect([await filesContaining(MARK, root), await filesContaining(MARK, node.state)]).toEqual([[], []]);
  expect(JSON.stringify([await kv.list('', { signal }), logLines, first])).not.toContain(MARK);
  await compose.down(dir, app);
  await removeCoveyFiles(dir);
  expect((await readdir(dir, { recursive: true })).filter((name) => !name.startsWith('.git')).sort()).toEqual(
    ['compose.yml', 'conf', 'conf/app.conf'],
  );
});
