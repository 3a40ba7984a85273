import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { cliPath } from '../../support/built-package.ts';
import { dockerTools } from '../../support/docker-tools.ts';

// Every test starts processes, which is slow on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

let dockerConfig: string;
let root: string;
beforeAll(async () => {
  ({ dockerConfig } = await dockerTools());
  root = await mkdtemp(join(tmpdir(), 'covey-check-'));
});
afterAll(() => rm(root, { recursive: true }));

async function createApp(name: string, files: Record<string, string>): Promise<string> {
  const dir = join(root, name);
  await mkdir(dir);
  for (const [file, text] of Object.entries(files)) await writeFile(join(dir, file), text);
  return dir;
}

/** Runs `covey check` with neither a peer nor a Docker Engine reachable. */
function check(args: string[], env: Record<string, string> = {}) {
  return execa(process.execPath, [cliPath, 'check', ...args], {
    env: {
      PATH: process.env.PATH ?? '',
      DOCKER_CONFIG: dockerConfig,
      DOCKER_HOST: 'unix:///nowhere.sock',
      COVEY_TLS_DIR: '/nowhere',
      ...env,
    },
    extendEnv: false,
    reject: false,
    stdin: 'ignore',
  });
}

const validApp = {
  'common.yaml': `services:
  base:
    image: \${IMAGE:-shop}:1
    networks: [cluster_default]
`,
  '.env': 'SITE=shop.example.com\n',
  'compose.yaml': `x-proxy: &proxy |
  http://\${SITE} {
      proxy / http://$CONTAINER:8000
  }
services:
  web:
    extends: { file: common.yaml, service: base }
    environment:
      CADDYFILE: *proxy
      HAPROXY: |
        git-ssh:
          frontend: { mode: tcp, bind: ["*:2222"] }
          backends: [{ name: git-ssh, port: 22, peer_port: 2222 }]
    volumes: [data:/data, cache:/cache]
volumes:
  data:
    driver: anybox/buttervolume:latest
    labels: { covey.replicate: 5m, covey.snapshot: 90s, covey.retention: '1h:1d' }
  cache:
networks:
  cluster_default: { external: true }
`,
};

test.each([[[]], [['--up']]])(
  'with %j, rejects a Caddy plugin unless --custom-caddy is set',
  async (flags) => {
    const compose = validApp['compose.yaml'].replace('proxy / ', 'encode br\n      reverse_proxy ');
    const dir = await createApp(`plugin${flags.length}`, { ...validApp, 'compose.yaml': compose });
    const rejected = await check([dir, '--json', ...flags]);
    expect(rejected.exitCode).toBe(1);
    expect(JSON.parse(rejected.stdout).problems).toEqual([
      expect.stringMatching(/^service web: CADDYFILE line 2, column 12: .* the encoder "br".*--custom-caddy/),
    ]);
    expect(await check([dir, '--custom-caddy', ...flags])).toMatchObject({ exitCode: 0 });
  },
);

test('accepts the GitLab runner example, but rejects it for a tenant', async () => {
  const runner = fileURLToPath(new URL('../../../examples/gitlab/runner', import.meta.url));
  const { stdout, stderr, exitCode } = await check([runner]);
  expect({ stderr, exitCode }).toEqual({ stderr: '', exitCode: 0 });
  expect(stdout).toContain('runner: valid, but 2 data paths are not protected');
  const asTenant = await check([runner, '--as', 'tenant']);
  expect([asTenant.exitCode, asTenant.stdout]).toEqual([1, expect.stringContaining('privileged')]);
});

test('prints the containers, sites, ports, volumes and checks of a valid app', async () => {
  const dir = await createApp('good', validApp);
  const repoArgs = ['--repo', 'ssh://git@git.example.com/hosting/shop.git', '--branch', 'master'];
  const { stdout, stderr, exitCode } = await check([dir, ...repoArgs, '--show-caddyfile']);
  expect({ stderr, exitCode }).toEqual({ stderr: '', exitCode: 0 });
  expect(
    stdout.replaceAll(/\.[0-9a-f]{5}/g, '.#').replaceAll(/shopmaster[0-9a-f]+/g, 'PROJECT'),
  ).toBe(`shop_master.#: valid, but 1 data path is not protected
containers:
  web  PROJECT-web-1
sites:
  http://shop.example.com
app ports:
  git-ssh  2222
volumes:
  PROJECT_cache  not replicated (driver local)
  PROJECT_data  replicated every 5 min, snapshots every 90 s, retention 1h:1d
not protected:
  cache  web:/cache
checks:
  GET http://shop.example.com
warning: Volume PROJECT_cache is not replicated: its data stays behind when the app moves.
    fix: Deploy with \`covey up\`, which replicates an app's data, or convert an existing app with \`covey app adopt APP\`. Alternatively, mount a new volume with \`driver: anybox/buttervolume:latest\` there, and copy any data into it.

== web
http://shop.example.com {
    reverse_proxy http://$CONTAINER:8000 {
    }
    handle_errors {
        respond "{http.error.status_code} {http.error.status_text}"
    }
}`);
  const json = JSON.parse((await check([dir, '--json'])).stdout);
  expect(json).toMatchObject({ problems: [], project: 'good', release: { domains: ['shop.example.com'] } });
});

test('lists services that run on several nodes, and rejects one that uses a replicated volume', async () => {
  const withNodesLabel = (nodes: string, volumes: string) =>
    validApp['compose.yaml'].replace(
      '    volumes: [data:/data,',
      `    labels: ["covey.nodes=${nodes}"]\n    volumes: [${volumes}`,
    );
  const dir = await createApp('several', { ...validApp, 'compose.yaml': withNodesLabel('all', '') });
  expect((await check([dir])).stdout).toContain('on several nodes:\n  web  all nodes\n');
  await writeFile(join(dir, 'compose.yaml'), withNodesLabel('node1, node3', ''));
  expect((await check([dir])).stdout).toContain('on several nodes:\n  web  node1, node3, and the master\n');
  await writeFile(join(dir, 'compose.yaml'), withNodesLabel('all', 'data:/data,'));
  const { stdout, exitCode } = await check([dir]);
  expect(exitCode).toBe(1);
  expect(stdout).toContain(
    'service web: `covey.nodes` cannot be used with the replicated volume data, because only one node can write to it',
  );
});

test('lists the Consul checks from CONSUL_CHECK_URLS, or from service.json if it exists', async () => {
  const urls = 'CONSUL_CHECK_URLS: \'["http://shop.example.com/ping"]\'\n      CADDYFILE: *proxy';
  const files = { ...validApp, 'compose.yaml': validApp['compose.yaml'].replace('CADDYFILE: *proxy', urls) };
  const dir = await createApp('checks', files);
  expect((await check([dir])).stdout).toContain(
    'checks:\n  GET http://shop.example.com\n  GET http://shop.example.com/ping',
  );
  const definition = { name: 'shop', checks: [{ tcp: 'shop.example.com:22', interval: '30s' }] };
  await writeFile(join(dir, 'service.json'), JSON.stringify({ service: definition }));
  expect((await check([dir])).stdout).toContain('checks from service.json:\n  tcp shop.example.com:22');
  expect(JSON.parse((await check([dir, '--json'])).stdout)).toMatchObject({
    serviceJson: true,
    checks: ['tcp shop.example.com:22'],
  });
});

test('reports problems in CONSUL_CHECK_URLS and service.json', async () => {
  const urls = 'CONSUL_CHECK_URLS: http://$$CONTAINER/\n      CADDYFILE: *proxy';
  const files = { ...validApp, 'compose.yaml': validApp['compose.yaml'].replace('CADDYFILE: *proxy', urls) };
  const dir = await createApp('bad-checks', {
    ...files,
    'service.json': '{"name": "shop", "check": {"http": "http://a", "interval": "soon"}}',
  });
  const { stdout, exitCode } = await check([dir]);
  expect(exitCode).toBe(1);
  expect(stdout.split('\n')).toEqual([
    `2 problems in ${dir}:`,
    expect.stringContaining(
      'service.json is not a valid Consul service definition: check.interval: must be a duration',
    ),
    expect.stringContaining('service web: CONSUL_CHECK_URLS "http://$CONTAINER/": '),
    expect.stringMatching(/^warning: .*_cache is not replicated/),
    expect.stringMatching(/^ *fix: /),
  ]);
  await writeFile(join(dir, 'compose.yaml'), validApp['compose.yaml']);
  const singleProblem = await check([dir]);
  expect(singleProblem.exitCode).toBe(1);
  expect(singleProblem.stdout.split('\n')).toEqual([
    expect.stringMatching(/^1 problem in /),
    expect.stringContaining('check.interval: must be a duration'),
    expect.stringMatching(/^ *warning: .*_cache is not replicated/),
    expect.stringMatching(/^ *fix: /),
  ]);
});

test('rejects Caddyfile directives that could expose other apps', async () => {
  const unsafe = validApp['compose.yaml'].replace(
    'proxy / http://$CONTAINER:8000',
    'root * {query.dir}\n      acme_server',
  );
  const dir = await createApp('open', { ...validApp, 'compose.yaml': unsafe });
  const { stdout, exitCode } = await check([dir]);
  expect(exitCode).toBe(1);
  expect(stdout.split('\n').slice(0, 3)).toEqual([
    `2 problems in ${dir}:`,
    expect.stringContaining(
      'service web: CADDYFILE line 2, column 12: "{query.dir}" lets a client choose the path',
    ),
    expect.stringContaining(
      'service web: CADDYFILE line 3, column 5: "acme_server" is not allowed because it could access',
    ),
  ]);
});

test('reports all problems at once and exits with 1', async () => {
  const bad = validApp['compose.yaml']
    .replace('proxy / http', 'cgi / http')
    .replace('peer_port: 2222', 'peer_port: 0')
    .replace('5m', 'often');
  const dir = await createApp('bad', { ...validApp, 'compose.yaml': bad });
  const { stdout, exitCode } = await check([dir, '--repo', 'https://git.example.com', '--branch', 'x']);
  expect(exitCode).toBe(1);
  expect(stdout.split('\n')).toEqual([
    `4 problems in ${dir}:`,
    expect.stringContaining('has no path'),
    expect.stringContaining('service web: CADDYFILE line 2, column 5: the Caddy 1 directive "cgi"'),
    expect.stringContaining('service web: HAPROXY git-ssh.backends.0.peer_port: '),
    expect.stringContaining('volume data: label `covey.replicate`: '),
    expect.stringMatching(/^warning: .*_cache is not replicated/),
    expect.stringMatching(/^ *fix: /),
  ]);
});

test.each<[string, Record<string, string>, RegExp]>([
  ['a missing compose file', {}, /There is no compose file in .*compose\.yaml/],
  [
    'a compose file that is not YAML',
    { 'compose.yaml': 'services: [' },
    /compose\.yaml is not a valid compose file: .*\n {6}.*line 1/,
  ],
  [
    'a compose file with an unset required variable',
    { 'compose.yaml': `services: { a: { image: "\${NOT_THERE:?is needed}" } }` },
    /NOT_THERE is missing a value: is needed/,
  ],
])('reports %s as a problem', async (name, files, message) => {
  const dir = await createApp(name.replaceAll(' ', '-'), files);
  const { stdout, exitCode } = await check([dir], { NOT_THERE: "the caller's" });
  expect({ stdout, exitCode }).toEqual({ stdout: expect.stringMatching(message), exitCode: 1 });
});

test('exits with 2 if the directory or compose is missing, and with 64 for --repo without --branch', async () => {
  expect(await check([join(root, 'nowhere')])).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining(`The directory ${join(root, 'nowhere')} does not exist.`),
  });
  const dir = await createApp('fine', validApp);
  expect(await check([dir], { PATH: root })).toMatchObject({
    exitCode: 2,
    stderr: expect.stringMatching(/`docker compose` is not available\.\n.*Docker Engine is not required/),
  });
  expect(await check([dir, '--repo', 'x'])).toMatchObject({
    exitCode: 64,
    stderr: expect.stringContaining('`--repo` and `--branch` must be used together'),
  });
});

test('checks an app against the tenant rules and the limits given as flags', async () => {
  const dir = await createApp('tenant', {
    ...validApp,
    'compose.yaml': validApp['compose.yaml'].replace(
      '    volumes: [',
      '    privileged: true\n    volumes: [',
    ),
  });
  const limits = ['--domain', '*.example.com', '--ports', '2222', '--memory', '256M'];
  const { stdout, exitCode } = await check([dir, '--as', 'tenant', ...limits]);
  expect(exitCode).toBe(1);
  expect(stdout.split('\n').slice(0, 3)).toEqual([
    `2 problems in ${dir}:`,
    expect.stringMatching(
      /^ {2}compose.yaml:14: service web: privileged: this setting is not allowed for tenants\. Remove it/,
    ),
    expect.stringMatching(
      /^ {2}With this release, your apps would exceed your limits: they could use 512 MiB of memory \(limit: 256 MiB\)/,
    ),
  ]);
  const withoutTenant = await check([dir, '--ports', '2222']);
  expect(withoutTenant).toMatchObject({
    exitCode: 64,
    stderr: expect.stringContaining('`--ports` requires `--as tenant`'),
  });
});

test.each([
  ['port-80', ['80:80'], true],
  ['port-twice', ['2222:22', '2222:23'], false],
])(
  'for the rejected project %s with the ports %j, suggests `covey up`: %s',
  async (name, ports, suggests) => {
    const compose = JSON.stringify({ services: { web: { image: 'nginx', ports } } });
    const { exitCode, stdout } = await check([await createApp(name, { 'compose.yaml': compose })]);
    expect(exitCode).toBe(1);
    expect(stdout.includes('--domain app.example.com')).toBe(suggests);
  },
);
