import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { keyProblems } from '../../../src/app/definition/compose-keys.ts';
import { checkAppDirectory } from '../../../src/cli/apps/check-directory.ts';
import { checkResultText } from '../../../src/cli/apps/check-text.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { FILES, SERVICES, TOP_LEVEL } from '../docker/compose/model-cases.ts';
import {
  compose,
  dir,
  dockerConfig,
  project,
  service,
  useCompose,
  write,
} from '../docker/compose-fixture.ts';

useCompose();
afterEach(() => vi.unstubAllEnvs());

async function check(files: Record<string, string>, options: { as?: 'tenant'; config?: string } = {}) {
  for (const [name, text] of Object.entries(files)) await write(name, text);
  await runCommand('git', ['init', '--quiet'], { cwd: dir });
  vi.stubEnv('DOCKER_CONFIG', options.config ?? dockerConfig);
  return checkAppDirectory(
    dir,
    { driver: 'ours', ...(options.as && { as: options.as }) },
    AbortSignal.timeout(60_000),
  );
}

it('reads the project without git-ignored files, and warns about them and about unset variables', async () => {
  const { problems, warnings, release } = await check({
    '.gitignore': '.env\ncompose.override.yaml\n',
    '.env': 'DB_PASSWORD=made-up\n',
    'compose.override.yaml': 'services: {debugger: {image: a}}\n',
    'compose.yaml': service('    env_file: .env\n    user: $DB_PASSWORD\n    volumes: ["./data:/data"]\n'),
  });
  expect([problems, Object.keys(release?.containers ?? {})]).toEqual([[], ['web']]);
  expect(warnings.slice(0, 3)).toEqual([
    expect.stringContaining('so they are not deployed: .env, compose.override.yaml.'),
    expect.stringContaining('The variable DB_PASSWORD is not set'),
    expect.stringContaining('The `env_file` .env of web is empty or not committed'),
  ]);
  expect(warnings.join()).toContain('can write to ./data of the repository');
});

it('reports a problem for a required env_file that git ignores, as a node would', async () => {
  const files = { '.gitignore': 'config\n', 'config/a.env': 'A=1\n' };
  const { problems } = await check({ ...files, 'compose.yaml': service('    env_file: config/a.env\n') });
  expect(problems).toEqual([expect.stringContaining(`env file ${dir}/config/a.env not found`)]);
});

it("names a git-ignored .env before compose's error if the project is valid only with it", async () => {
  const files = { '.gitignore': '.env\n', '.env': 'PAGES=/srv/pages\n' };
  const { problems } = await check({ ...files, 'compose.yaml': service('    volumes: ["$PAGES:/pages"]\n') });
  expect(problems).toEqual([
    expect.stringMatching(/^The project needs files that are not committed.*: \.env\.\n.*invalid spec/s),
  ]);
});

it('only warns about a missing .env, as a node would, and lists the expected secrets', async () => {
  const keys =
    '    env_file: .env\n    environment: [TOKEN]\n    secrets: [key]\nsecrets: {key: {external: true}}';
  const checked = await check({ 'compose.yaml': service(keys) });
  expect(checked.problems).toEqual([]);
  expect(checkResultText(checked, false)).toContain(
    'secrets to set with `covey secret set APP NAME`:\n  key  file for web\n  TOKEN  variable for web; unset if the secret is missing\n' +
      'warning: The `env_file` .env of web',
  );
});

it.each([
  ['`use_api_socket`', '    use_api_socket: true\n'],
  ['`models`', '    models: [m]\nmodels: {m: {model: ai/x}}\n'],
  ['`provider`', '  db: {provider: {type: x}}\n'],
  ['a mount of type image', '    volumes: [{type: image, source: x, target: /x}]\n'],
])('rejects %s in the model that compose prints', async (key, text) => {
  const { problems } = await check({ 'compose.yaml': service(text) });
  expect(problems).toEqual([expect.stringContaining(`${key} is not supported`)]);
});

it('accepts all other keys that compose prints', async () => {
  for (const [name, text] of Object.entries(FILES)) await write(name, text);
  const services = Object.entries(SERVICES).map(([name, keys]) => `  ${name}: {image: a, ${keys}}`);
  await write('compose.yaml', `services:\n${services.join('\n')}${TOP_LEVEL}`);
  expect(keyProblems(await compose.config(dir, project))).toEqual([]);
});

/** Returns a DOCKER_CONFIG whose compose claims version 2.26, and prints this error if given. */
async function oldCompose(error = ''): Promise<string> {
  const config = join(dir, '.old');
  await mkdir(join(config, 'cli-plugins'), { recursive: true });
  const script = `#!/bin/sh
case "$*" in
  *'version --short') echo 2.26.1-4; exit ;;
  *' config '*) [ -z '${error}' ] || { echo 'validating compose.yaml: ${error}' >&2; exit 15; } ;;
esac
exec ${dockerConfig}/cli-plugins/docker-compose "$@"\n`;
  await writeFile(join(config, 'cli-plugins/docker-compose'), script, { mode: 0o755 });
  return config;
}

it('fails as unavailable if an older local compose rejects a key that the nodes accept', async () => {
  const files = { 'compose.yaml': service() };
  const rejecting = (key: string) => oldCompose(`services.web Additional property ${key} is not allowed`);
  await expect(check(files, { config: await rejecting('interface_name') })).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringMatching(/^The local Docker Compose 2\.26\.1-4 is older .*interface_name/),
  });
  for (const key of ['imag', 'provider'])
    expect((await check(files, { config: await rejecting(key) })).problems).toHaveLength(1);
});

it('fails if an older local compose might drop a key that is forbidden for tenants', async () => {
  const files = { 'compose.yaml': 'services: {web: {image: "shop:1", gpus: all}}' };
  await expect(check(files, { as: 'tenant', config: await oldCompose() })).rejects.toThrow(
    /may ignore `gpus`/,
  );
  expect((await check(files, { as: 'tenant' })).problems).toEqual([
    expect.stringContaining('gpus: this setting is not allowed for tenants'),
  ]);
});
