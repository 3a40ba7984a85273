import { chmod, readdir, readFile, symlink } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { limitsSchema } from '../../../../src/access/people.ts';
import { appSettingsSchema } from '../../../../src/app/settings/settings.ts';
import { summaryOf } from '../../../../src/app/settings/summary.ts';
import type { AppVariable } from '../../../../src/app/settings/variables.ts';
import { validateTenantRelease } from '../../../../src/app/tenant/validate.ts';
import { openCheckout } from '../../../../src/docker/compose/checkout.ts';
import { createCompose } from '../../../../src/docker/compose/compose.ts';
import { listEnvFiles, readEnvFile, readProjectVariables } from '../../../../src/docker/compose/env-files.ts';
import { writeReleaseSettings } from '../../../../src/docker/compose/release-settings.ts';
import type { VariableStore } from '../../../../src/docker/compose/settings/value-files.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { TINY_IMAGE } from '../../../support/docker-tools.ts';
import { dir, dockerConfig, project, service, useCompose, write } from '../compose-fixture.ts';

useCompose();

const env = () => ({ DOCKER_CONFIG: dockerConfig });
const settingsOf = (fields: object = {}) => appSettingsSchema.parse(fields);

async function loadLocally(fields: object = {}, options: { owner?: string; variables?: AppVariable[] } = {}) {
  const settings = settingsOf(fields);
  const { owner, variables = await readProjectVariables(dir, settings, undefined, env()) } = options;
  const local = { release: { app: 'shop', settings, ...(owner && { owner }) }, variables };
  const model = Object(await createCompose({ dockerConfig, driver: 'ours' }).config(dir, project, { local }));
  return { model, summary: summaryOf(model) };
}

/** Returns the compose of a node whose store has these variables, for a release in `dir`. */
async function nodeCompose(variables: AppVariable[]) {
  const store: VariableStore = {
    read: async () => ({ key: Buffer.alloc(32, 1).toString('base64'), variables }),
    readSecret: async (_, name) => Buffer.from(`stored ${name}`),
    whileStarting: () => Promise.reject(new Error('This test starts no container.')),
  };
  await writeReleaseSettings(dir, {
    app: 'shop',
    settings: settingsOf({ variables: { version: 'v', names: [] } }),
  });
  return createCompose({ dockerConfig, driver: 'ours', variables: store, env: { COMPOSE_BAKE: 'false' } });
}

describe('the env files of a local project', () => {
  it('are parsed as compose parses them, including those of includes and inactive profiles', async () => {
    const lines = [
      '\ufeffexport A=1 # note',
      'B="two',
      'lines"',
      "C='$A'",
      `D=\${A}$$`,
      'STAGE=live',
      'EMPTY=',
    ];
    await write('.env', `${lines.join('\r\n')}\r\n`);
    await write('target', `E=\${A}e\n`);
    await symlink('target', join(dir, 'live.env'));
    await write('raw.env', 'R="$A" # kept\n');
    await write('part/compose.yml', 'services: {part: {image: x, profiles: [p], env_file: part.env}}');
    await write('part/part.env', 'A=part\n');
    const files = `["\${STAGE}.env", {path: raw.env, format: raw}, {path: none.env, required: false}]`;
    await write('compose.yml', `include: [part/compose.yml]\n${service(`    env_file: ${files}\n`)}`);
    const variables = await readProjectVariables(dir, settingsOf(), undefined, env());
    expect(Object.fromEntries(variables.map(({ file, name, value }) => [`${file} ${name}`, value]))).toEqual({
      '.env A': '1',
      '.env B': 'two\r\nlines',
      '.env C': '$A',
      '.env D': '1$',
      '.env STAGE': 'live',
      '.env EMPTY': '',
      'live.env E': '1e',
      'raw.env R': '"$A" # kept',
      'part/part.env A': 'part',
    });
    const listed = await listEnvFiles(dir, settingsOf(), undefined, env());
    expect(listed).toEqual(['.env', 'part/part.env', 'live.env', 'raw.env', 'target']);
  });

  it('are rejected without quoting them if they have a syntax error', async () => {
    await write('bad.env', 'A=1\nB="correct horse\n');
    const error = await readEnvFile(join(dir, 'bad.env'), undefined, env()).catch((thrown) => thrown);
    expect(error).toMatchObject({ code: 'invalid', message: expect.stringContaining('unterminated') });
    expect(error.message).not.toContain('horse');
  });
});

it('finds the variables that replace the name, the user or the password of a database', async () => {
  await write(
    'compose.yml',
    `services:
  list:
    image: x
    environment: ["POSTGRES_DB=\${NAME:-\${INNER:-a=b}}", "POSTGRES_USER=\${PART:-a}_user", "TZ=\${TZ:-UTC}"]
  map:
    image: x
    environment: { MYSQL_DATABASE: "\${OTHER:-a=b}", MYSQL_USER: "\${OVERRIDDEN:-a}" }
`,
  );
  const variables = [{ name: 'map:MYSQL_USER', value: 'own', file: '' }];
  expect((await loadLocally({}, { variables })).summary?.databaseVariables).toEqual([
    { service: 'list', name: 'POSTGRES_DB', variable: 'NAME' },
    { service: 'map', name: 'MYSQL_DATABASE', variable: 'OTHER' },
  ]);
});

describe('a variable that is set by name', () => {
  const unusedOf = async (names: string[], more: AppVariable[] = [], fields = {}) => {
    const variables = [...names.map((name) => ({ name, value: 'a $ b', file: '' })), ...more];
    return (await loadLocally(fields, { variables })).summary?.unusedVariables;
  };

  it('is unused unless the project refers to it or passes it on', async () => {
    await write('web.env', `IN_FILE=1\nOVERRIDDEN=1\nURL=http://\${IN_FILE_VALUE}\n`);
    await write(
      'compose.yml',
      `x-spare: \${IN_EXTENSION}
services:
  web:
    build: { dockerfile_inline: FROM scratch, args: [ARGUMENT] }
    env_file: web.env
    environment: { A: "\${REFERENCED:-1}", VALUELESS: null, FIXED: "1", OVERRIDDEN: "1" }
    secrets: [key]
    configs: [text]
  tool: { image: x, profiles: [tools], command: "\${IN_PROFILE}" }
secrets: { key: { environment: SECRET } }
configs: { text: { environment: CONFIG } }
`,
    );
    const used =
      'IN_FILE IN_FILE_VALUE ARGUMENT REFERENCED VALUELESS IN_PROFILE SECRET CONFIG COMPOSE_PROFILES COVEY_PREVIEW_A';
    const unused = ['FIXED', 'IN_EXTENSION', 'OVERRIDDEN', 'UNKNOWN'];
    expect(await unusedOf([...used.split(' '), ...unused])).toEqual(unused);
  });

  it.each([
    ['env_file: .env', false, []],
    ['volumes: ["./.env:/app/.env:ro"]', true, []],
    ['volumes: [".:/app:ro"]', true, []],
    ['volumes: [".:/app:ro"]', false, ['NAME']],
    ['build: { dockerfile_inline: "COPY . ." }', true, []],
    ['build: { dockerfile_inline: "COPY src ." }', true, ['NAME']],
  ])('with `%s` and a stored .env (%s) leaves %j unused', async (key, hasDotEnv, unused) => {
    await write('compose.yml', service(`    ${key}\n`));
    const stored = hasDotEnv ? [{ name: 'OTHER', value: '1', file: '.env' }] : [];
    const source = { kind: 'upload', commit: 'a'.repeat(40), env_in_builds: true };
    expect(await unusedOf(['NAME'], stored, { source })).toEqual(unused);
  });
});

describe("a service's variable", () => {
  const named = (values: Record<string, string>) =>
    Object.entries(values).map(([name, value]) => ({ name, value, file: '' }));

  it('replaces every other value in that service, and reaches nothing else', async () => {
    const shared = `image: x, env_file: .env, environment: { FIXED: file, FILLED: "\${FILLED:-default}" }`;
    await write('compose.yml', `services: { web: { ${shared} }, db: { ${shared} } }`);
    const variables = named({
      NAMED: 'app',
      ...Object.fromEntries(['NAMED', 'FIXED', 'FILLED', 'NEW'].map((name) => [`web:${name}`, 'own'])),
      'web:COVEY_PREVIEW_NEW': 'preview',
    });
    const { model, summary } = await loadLocally({}, { variables });
    expect(model.services.web.environment).toEqual({ NAMED: 'own', FIXED: 'own', FILLED: 'own', NEW: 'own' });
    expect(model.services.db.environment).toEqual({ NAMED: 'app', FIXED: 'file', FILLED: 'default' });
    expect(summary).toMatchObject({ problems: [], unusedVariables: [] });
  });

  it('causes a warning if the project does not have the service, even in an inactive profile', async () => {
    await write('compose.yml', 'services: { web: { image: x }, tool: { image: x, profiles: [tools] } }');
    const { model, summary } = await loadLocally({}, { variables: named({ 'old:A': '1', 'tool:A': '1' }) });
    expect(Object.keys(model.services)).toEqual(['web']);
    expect(summary).toMatchObject({ problems: [], unusedVariables: ['old:A'] });
    expect(summary?.warnings?.filter(({ reason }) => reason === 'variable-unused')).toMatchObject([
      { subject: 'old:A', fix: expect.stringContaining('`covey env remove shop old:A`') },
    ]);
  });

  it.each([
    ['CADDYFILE', 'https://bank.lab {\n  reverse_proxy $CONTAINER:80\n}', 'bank.lab'],
    [
      'HAPROXY',
      'db: { frontend: { mode: tcp, bind: ["*:5432"] }, backends: [{ port: 5432, peer_port: 15432 }] }',
      '5432',
    ],
    ['CONSUL_CHECK_URLS', 'https://bank.lab/', 'bank.lab'],
  ])("%s is subject to a tenant's limits, and is reported as unencrypted", async (name, value, rejected) => {
    const networks = 'networks: { cluster_default: { external: true } }';
    await write('compose.yml', `services: { web: { image: x, networks: [cluster_default] } }\n${networks}`);
    const variables = named({ [`web:${name}`]: value });
    const { model, summary } = await loadLocally({}, { variables, owner: 'anna' });
    const limits = limitsSchema.parse({ domains: ['*.anna.lab'] });
    const { refusals } = await validateTenantRelease(
      { ...openCheckout(dir), config: async () => model },
      { limits, project, releaseDir: dir, driver: 'ours', taken: [], settings: settingsOf() },
    );
    expect(refusals.map(({ what }) => what)).toContainEqual(expect.stringContaining(rejected));
    expect(summary?.warnings).toContainEqual(
      expect.objectContaining({ reason: 'variable-visible', subject: `web:${name}` }),
    );
  });
});

describe('a project with settings', () => {
  it('is loaded from its subdirectory with the files and profiles of its .env, and is not written to', async () => {
    await write('app/.env', 'COMPOSE_FILE=base.yml:live.yml\nCOMPOSE_PROFILES=jobs\n');
    const volumes = `["\${PWD}/conf:/a:ro", "../shared:/b:ro", "../../out:/c", "~/media:/d", "/srv/x:/e"]`;
    await write('app/base.yml', service(`    volumes: ${volumes}\n`));
    await write(
      'app/live.yml',
      'services: {job: {image: x, profiles: [jobs]}, off: {image: x, profiles: [no]}}',
    );
    await write('app/conf/a.conf', '');
    await write('shared/b.conf', '');
    const before = await readdir(dir, { recursive: true });
    const { model, summary } = await loadLocally({ path: 'app' });
    expect(Object.keys(model.services)).toEqual(['job', 'web']);
    expect(model.services.web.volumes.slice(0, 2)).toMatchObject([
      { source: join(dir, 'app/conf') },
      { source: join(dir, 'shared') },
    ]);
    expect(summary?.paths.map(({ path }) => path)).toEqual(
      expect.arrayContaining(['../../out', '~/media', '/srv/x']),
    );
    expect(JSON.stringify(model)).not.toContain('covey-values');
    expect(await readdir(dir, { recursive: true })).toEqual(before);
  });

  it('loads despite missing variables, and names each one that an active service needs', async () => {
    await write(
      'compose.yml',
      `services:
  web:
    image: \${IMAGE:?set it}
    ports: ["\${PORT}:\${PORT}"]
    mem_limit: \${MEMORY}
    volumes: ["\${DATA}:/data"]
    environment: ["A=\${EMPTY}\${WITH_DEFAULT:-x}", "B=\${FILLED:?}", "C=\${LATER:-default}"]
    secrets: [token]
  off: {image: x, profiles: [no], environment: {A: "\${LATER:?}"}}
secrets: {token: {environment: TOKEN}}
`,
    );
    const variables = ['EMPTY', 'FILLED'].map((name) => ({ name, value: '', file: '' }));
    const { model, summary } = await loadLocally({}, { variables });
    const named = summary?.problems.flatMap(
      (problem) => /^The variable (\w+) has no/.exec(problem)?.[1] ?? [],
    );
    expect(named).toEqual(['DATA', 'FILLED', 'IMAGE', 'MEMORY', 'PORT', 'TOKEN']);
    expect(model.services.web.environment).toMatchObject({ A: 'x', C: 'default' });
  });

  it('reports missing files, sources outside it, and values that would reach the record', async () => {
    await write('empty/readme', '');
    await symlink('/etc', join(dir, 'link'));
    await write(
      'compose.yml',
      `services:
  a: {build: ./none, env_file: db.env, secrets: [key]}
  b: {build: ./empty, environment: {CONSUL_CHECK_URLS: "https://\${HOST}/"}}
  c: {build: ../other}
  d: {build: ./link}
secrets: {key: {file: ./key.txt}}
x-covey: {cron: {dump: {service: a, every: 1d, command: "dump \${PASSWORD}"}}}
`,
    );
    const variables = ['HOST', 'PASSWORD'].map((name) => ({ name, value: 'horse', file: '' }));
    const { summary } = await loadLocally({}, { variables });
    for (const part of [
      'uses the variable PASSWORD',
      'db.env does not exist',
      'service a is ./none, which does not exist',
      'service b is ./empty/Dockerfile, which does not exist',
      'service c is ../other, which is outside',
      'service d is ./link, which is outside',
      'secret key is ./key.txt, which does not exist',
    ])
      expect(summary?.problems).toContainEqual(expect.stringContaining(part));
    expect(summary?.warnings).toContainEqual(
      expect.objectContaining({ reason: 'variable-visible', subject: 'HOST' }),
    );
  });

  it.each([
    ['an env file above the source', service('    env_file: ../x.env\n'), undefined],
    ["a tenant's env file on the node", service('    env_file: /srv/x.env\n'), 'anna'],
    ["a tenant's include from a variable", `include: ["\${FILE}"]`, 'anna'],
  ])('is rejected for %s', async (_, text, owner) => {
    await write('compose.yml', text);
    const variables = [{ name: 'FILE', value: '/srv/x.yml', file: '' }];
    await expect(loadLocally({}, { variables, ...(owner && { owner }) })).rejects.toMatchObject({
      code: 'invalid',
      message: expect.stringContaining("is outside the app's source"),
    });
  });

  it('does not quote a value that compose rejects', async () => {
    await write('compose.yml', service(`    mem_limit: \${SIZE}\n`));
    const variables = [{ name: 'SIZE', value: 'correct-horse', file: '' }];
    const error = await loadLocally({}, { variables }).catch((thrown) => thrown);
    expect(error).toMatchObject({ code: 'invalid', message: expect.stringContaining('mem_limit') });
    expect(error.message).not.toContain('horse');
  });

  it('applies committed env files below the stored variables', async () => {
    await write('.env', `A=committed\nB=committed\nURL=db://\${B}\n`);
    await write('web.env', 'B=committed\nC=committed');
    await write(
      'compose.yml',
      service(`    env_file: web.env\n    command: ["\${A}", "\${B}", "\${URL}"]\n`),
    );
    const compose = await nodeCompose([{ name: 'B', value: 'stored', file: '' }]);
    const { web } = Object(await compose.config(dir, project)).services;
    expect(web.command).toEqual(['committed', 'stored', 'db://stored']);
    expect(web.environment).toEqual({ B: 'stored', C: 'committed' });
  });

  it('is built with its arguments and secrets, and the build output contains no value', async () => {
    const check =
      '[ "$(cat /run/secrets/a)" = "$ARG" ] && [ "$(cat /run/secrets/b)" = "stored b" ] && echo $ARG';
    const mounts = '--mount=type=secret,id=a --mount=type=secret,id=b';
    await write('Dockerfile', `FROM ${TINY_IMAGE}\nARG ARG\nRUN ${mounts} ${check}\n`);
    await write(
      'compose.yml',
      `services: {web: {build: {context: ., network: none, no_cache: true, args: {ARG: "\${TOKEN}"}, secrets: [a, b]}}}
secrets: {a: {environment: TOKEN}, b: {external: true}}`,
    );
    const compose = await nodeCompose([{ name: 'TOKEN', value: 'correct$horse', file: '.env' }]);
    const lines: string[] = [];
    await compose.build(dir, project, { onLine: (line) => lines.push(line) });
    await runCommand('docker', ['image', 'rm', `${project}-web`]);
    expect(lines).toContainEqual(expect.stringMatching(/\d \$\{TOKEN\}$/));
    expect(lines.join('\n')).not.toContain('horse');
  });
});

describe("covey's files in a release", () => {
  async function releaseFrom(source: object) {
    await chmod(dir, 0o755);
    await write('.git/objects/pack', 'all files');
    await writeReleaseSettings(dir, { app: 'shop', settings: settingsOf({ source }) });
    return createCompose({ dockerConfig, driver: 'ours', env: { COMPOSE_BAKE: 'false' } });
  }
  const upload = { kind: 'upload', commit: 'c' };
  const git = { kind: 'git', repo: 'https://anna:horse@git.example.com/shop', branch: 'main' };

  it("are hidden from a container that mounts an upload's root, and any user can scan the mount", async () => {
    const settings = ['user: "1000"', 'network_mode: none', 'volumes: [".:/site:ro", ".:/app"]'];
    await write('compose.yml', service(settings.map((line) => `    ${line}\n`).join('')));
    const compose = await releaseFrom(upload);
    await compose.pin(dir, project, { images: {}, logLimits: undefined });
    const list = 'for d in /site /app; do test -r $d/.git && echo $d/*.yml $d/.git/* || exit 1; done';
    const run = ['compose', 'run', '--rm', '-T', '--entrypoint=sh', 'web', '-c', list];
    const { stdout } = await runCommand('docker', run, { cwd: dir, env: env() });
    expect(stdout).toContain('/site/compose.yml');
    expect(stdout).not.toMatch(/\.git\/\w/);
  });

  it.each([
    ['an upload', upload, '! -e /site/.git'],
    ['a git source', git, '-e /site/.git/objects/pack -a ! -e /site/.git/covey-settings.json'],
  ])('are not in the build context of %s', async (_, source, condition) => {
    await write('compose.yml', 'services: {web: {build: .}}');
    await write(
      'Dockerfile',
      `FROM ${TINY_IMAGE}\nCOPY . /site\nRUN test -e /site/compose.yml -a ${condition}\n`,
    );
    await (await releaseFrom(source)).build(dir, project);
    await runCommand('docker', ['image', 'rm', `${project}-web`]);
    expect(await readFile(join(dir, '.git/covey-settings.json'), 'utf8')).not.toContain('horse');
    expect((await readdir(dirname(dir))).filter((name) => name.includes(basename(dir)))).toHaveLength(1);
  });
});
