// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are references of compose
import { mkdir, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { appSettingsSchema } from '../../../../src/app/settings/settings.ts';
import { createCompose } from '../../../../src/docker/compose/compose.ts';
import {
  readReleaseSettings,
  writeReleaseSettings,
} from '../../../../src/docker/compose/release-settings.ts';
import type { VariableStore } from '../../../../src/docker/compose/settings/value-files.ts';
import {
  addedAccessResult,
  addedAccessStep,
  grantedAccessResult,
  grantedAccessStep,
} from '../../../../src/engine/actions/host-access.ts';
import { dir, dockerConfig, project, useCompose, write } from '../../docker/compose-fixture.ts';

useCompose();

/** A release with the service `web`. In every text, NODE stands for a directory outside the release. */
interface Source {
  web?: string;
  top?: string;
  files?: Record<string, string>;
  links?: Record<string, string>;
  /** Stored variables, or the content of `.env` for an app without settings. */
  variables?: Record<string, string>;
  update?: boolean;
  /** The services whose builds the settings skip. */
  prebuilt?: string[];
  ownProxyNetwork?: boolean;
}

const DRIVER = 'ours';
const options = {
  signal: new AbortController().signal,
  report: () => undefined,
  mandate: { app: 'shop', fence: 1, operation: 'o' },
};

async function createRelease(name: string, source: Source, hasSettings: boolean) {
  const { web = '', top = '', files = {}, links = {}, variables = {} } = source;
  const folder = join(dir, name);
  const onNode = (text: string) => text.replaceAll('NODE', join(dir, 'node'));
  const image = /\b(image|build):/.test(web) ? '' : 'image: web,';
  const dotEnv = Object.entries(hasSettings ? {} : variables).map((each) => `${each.join('=')}\n`);
  const all = {
    'compose.yaml': `services:\n  web: { ${image} ${web} }\n${top}`,
    '.env': dotEnv.join(''),
    ...files,
  };
  for (const [path, text] of Object.entries(all)) await write(join(name, path), onNode(text));
  for (const [path, target] of Object.entries(links)) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await symlink(onNode(target), join(folder, path));
  }
  const stored = Object.entries(variables).map(([name, value]) => ({ name, value: onNode(value), file: '' }));
  const store = { read: async () => ({ key: Buffer.alloc(32).toString('base64'), variables: stored }) };
  const settings = appSettingsSchema.parse({
    variables: { version: 'v', names: [] },
    finds_data_files: true,
    prebuilt: source.prebuilt,
    own_proxy_network: source.ownProxyNetwork,
  });
  if (hasSettings) await writeReleaseSettings(folder, { app: 'shop', settings });
  const compose = createCompose({
    dockerConfig,
    driver: DRIVER,
    variables: store as unknown as VariableStore,
  });
  return { deps: { compose, driver: DRIVER }, location: { folder, project, domains: ['shop.test'] } };
}

/** Returns the access that `next` adds, and whether compose has loaded it. */
async function compare(running: Source, next: Source, hasSettings: boolean) {
  await write('node/secret.env', 'KEY=of-the-node\n');
  await write('node/compose.yaml', 'services: { base: { image: base } }\n');
  const before = await createRelease('running', running, hasSettings);
  const git = { referencedUrls: async () => [] };
  const review = { kind: 'granted-access', ...before.location, repo: '' } as const;
  const { granted } = grantedAccessResult.parse(
    await grantedAccessStep.run({ ...before.deps, git }, review, options),
  );
  const { deps, location } = await createRelease('next', next, hasSettings);
  const config = vi.spyOn(deps.compose, 'config');
  const action = { kind: 'added-access', ...location, granted, update: next.update ?? false } as const;
  const { added } = addedAccessResult.parse(await addedAccessStep.run(deps, action, options));
  return { added: added.join('\n'), wasLoaded: config.mock.calls.length > 0 };
}

const DOCKERFILE = { Dockerfile: 'FROM scratch\n' };
const DEBUG = '  debug: { image: debug, privileged: true, profiles: [debug] }';
const SCRIPT = { 'update.sh': 'true\n' };
const site = (line: string) => `environment: { CADDYFILE: "shop.test {\\n${line}\\n}" }`;

describe.each([
  ['with settings', true],
  ['without settings', false],
])('an app %s', (_, hasSettings) => {
  it.each<[string, Source, RegExp, Source?]>([
    ['an env file of the node', { web: 'env_file: NODE/secret.env' }, /read \S+secret.env/],
    ['a label file above the release', { web: 'label_file: ../node/secret.env' }, /read \S+secret.env/],
    ['an include of the node', { top: 'include: [NODE/compose.yaml]' }, /read \S+compose.yaml/],
    ['a remote include', { top: 'include: ["oci://registry.test/a"]' }, /read oci:/],
    [
      'an extended file of the node',
      { web: 'extends: { file: NODE/compose.yaml, service: base }' },
      /read \S+compose.yaml/,
    ],
    [
      'an env file in an included file',
      {
        top: 'include: [a/b.yaml]',
        files: { 'a/b.yaml': 'services: { b: { image: b, env_file: NODE/secret.env } }' },
      },
      /a\/b.yaml makes/,
    ],
    [
      'an env file in an override',
      { files: { 'compose.override.yaml': 'services: { web: { env_file: NODE/secret.env } }' } },
      /secret.env/,
    ],
    [
      'a link with another target',
      { web: 'env_file: a.env', links: { 'a.env': 'NODE/secret.env' } },
      /secret.env/,
      { web: 'env_file: a.env', links: { 'a.env': 'NODE/other.env' } },
    ],
    [
      'a variable that selects an env file',
      { web: 'env_file: "${F:-a.env}"', variables: { F: 'NODE/secret.env' } },
      /outside the app's source/,
      { web: 'env_file: "${F:-a.env}"', files: { 'a.env': '' } },
    ],
    [
      "a variable of compose's environment",
      { web: 'env_file: "${DOCKER_CONFIG:-.}/config.json"' },
      /cannot review/,
    ],
    [
      "a variable of an included project's .env",
      {
        top: 'include: [a/b.yaml]',
        files: {
          'a/b.yaml': 'services: { b: { image: b, env_file: "${F:-x}" } }',
          'a/.env': 'F=NODE/secret.env',
        },
      },
      /cannot review/,
    ],
    [
      'a compose file of the node',
      { variables: { COMPOSE_FILE: 'NODE/compose.yaml' } },
      /is not in the app's source/,
    ],
    [
      'an env file in a selected compose file',
      {
        variables: { COMPOSE_FILE: 'b.yaml' },
        files: { 'b.yaml': 'services: { b: { image: b, env_file: NODE/secret.env } }' },
      },
      /secret.env/,
    ],
    [
      'a setting of compose',
      { files: { '.env': 'COMPOSE_ENV_FILES=NODE/secret.env\n' } },
      /COMPOSE_ENV_FILES/,
    ],
  ])('is not loaded with %s', async (_, next, expected, running = {}) => {
    expect(await compare(running, next, hasSettings)).toEqual({
      added: expect.stringMatching(expected),
      wasLoaded: false,
    });
  });

  it.each<[string, Source, RegExp, Source?]>([
    [
      'privileged mode from a variable',
      { web: 'privileged: "${P:-false}"', variables: { P: 'true' } },
      /is privileged/,
      { web: 'privileged: "${P:-false}"' },
    ],
    [
      'a mount from a variable',
      { web: 'volumes: ["${D}:/d:ro"]', variables: { D: '/etc' } },
      /can read \/etc on/,
      { web: 'volumes: ["${D}:/d:ro"]', variables: { D: './d' } },
    ],
    [
      'write access',
      { web: 'volumes: ["/etc:/e"]' },
      /read and write \/etc/,
      { web: 'volumes: ["/etc:/e:ro"]' },
    ],
    ['a mount of a link', { web: 'volumes: ["./a/b:/b:ro"]', links: { a: '/etc' } }, /can read \/etc\/b on/],
    ['a mount above the release', { web: 'volumes: ["../node:/n:ro"]' }, /can read \S+node on/],
    [
      'a writable link to the release',
      {
        web: 'build: ., volumes: ["./self:/app"]',
        files: { ...DOCKERFILE, 'package.json': '{}' },
        links: { self: '.' },
      },
      /change the files/,
    ],
    [
      "a mount through covey's links",
      { web: 'volumes: ["./.git/covey-volumes/a/b:/b:ro"]' },
      /replace with a link/,
    ],
    [
      'a secret behind a link',
      { web: 'secrets: [key]', top: 'secrets: { key: { file: ./key } }', links: { key: 'NODE/secret.env' } },
      /can read \S+secret.env/,
    ],
    ['a build context on the node', { web: 'build: NODE' }, /can read \S+node on/],
    [
      'a Dockerfile behind a link',
      { web: 'build: .', links: { Dockerfile: 'NODE/secret.env' } },
      /can read \S+secret.env/,
    ],
    [
      'an additional context behind a link',
      {
        web: 'build: { context: ., additional_contexts: { a: ./a } }',
        files: DOCKERFILE,
        links: { a: '/etc' },
      },
      /can read \/etc on/,
    ],
    [
      'a frontend in a lower-case dockerfile',
      { web: 'build: .', files: { dockerfile: '# syntax=other/frontend\nFROM a' } },
      /frontend/,
    ],
    [
      'another build network',
      { web: 'build: { context: ., network: host }', files: DOCKERFILE },
      /`network` set to host/,
      { web: 'build: { context: ., network: none }', files: DOCKERFILE },
    ],
    [
      'another capability',
      { web: 'cap_add: [NET_ADMIN, SYS_ADMIN]' },
      /^[^\n]*SYS_ADMIN`.$/,
      { web: 'cap_add: [NET_ADMIN]' },
    ],
    [
      'a volume that is a path',
      {
        web: 'volumes: ["store:/v"]',
        top: 'volumes: { store: { driver_opts: { type: none, o: bind, device: /etc } } }',
      },
      /\/etc/,
    ],
    [
      "another app's volume",
      { web: 'volumes: ["store:/v"]', top: 'volumes: { store: { name: blog_db, external: true } }' },
      /node's volume blog_db/,
    ],
    [
      "another container's volumes",
      { web: 'volumes_from: ["container:covey-peer"]', top: '  container: { image: a }' },
      /volumes_from/,
    ],
    [
      'a privileged service in an inactive profile',
      { top: DEBUG },
      /^In an inactive profile: Service debug is privileged/,
    ],
    [
      'an activated profile',
      { top: DEBUG, variables: { COMPOSE_PROFILES: 'debug' } },
      /^Service debug is privileged/,
      { top: DEBUG },
    ],
    ['a changed script', { files: { 'update.sh': 'id\n' } }, /update.sh \(version/, { files: SCRIPT }],
    [
      'a run of an unchanged script',
      { files: SCRIPT, update: true },
      /`--update` would run/,
      { files: SCRIPT },
    ],
    [
      'a proxy to a DNS name, which may be that of another container',
      { web: site('reverse_proxy $$CONTAINER:80 blog.example.test:80') },
      /blog.example.test:80/,
      { web: site('reverse_proxy $$CONTAINER:80') },
    ],
    [
      'a proxy to another container',
      { web: site('reverse_proxy $$CONTAINER:80 blog-web-1:80') },
      /blog-web-1:80/,
      { web: site('reverse_proxy $$CONTAINER:80') },
    ],
  ])('adds access with %s', async (_, next, expected, running = {}) => {
    expect((await compare(running, next, hasSettings)).added).toMatch(expected);
  });

  const trusted: Source = {
    web: 'privileged: true, env_file: NODE/secret.env, cap_add: [NET_ADMIN, SYS_TIME], volumes: ["/run/docker.sock:/s", "/etc:/e", "./l:/l:ro"]',
    files: SCRIPT,
    links: { l: '/opt' },
  };
  it.each<[string, Source, Source?]>([
    [
      'an ordinary project',
      {
        web: `build: { context: ., secrets: [key] }, env_file: "\${STAGE:-live}.env", ports: ["9000:80"], secrets: [key], networks: [default, cluster_default], ${site('reverse_proxy $$CONTAINER:80')}, volumes: ["store:/v", "./data:/data", "./conf:/conf:ro", "./app.db:/app.db", "/etc/localtime:/etc/localtime:ro"]`,
        top: `  db: { image: "postgres:17" }\ninclude: [a/b.yaml]\nsecrets: { key: { file: ./key } }\nnetworks: { cluster_default: { external: true } }\nvolumes: { store: { driver: ${DRIVER}, driver_opts: { copyonwrite: "false" } } }`,
        files: {
          ...DOCKERFILE,
          'live.env': 'A=1',
          key: 'k',
          'app.db': '',
          'real/a.conf': '',
          'a/b.yaml': 'services: { b: { image: other } }',
        },
        links: { conf: 'real' },
      },
    ],
    ['the access of the running release', { ...trusted, web: `image: other, ${trusted.web}` }, trusted],
    ['less access', { web: 'cap_add: [SYS_TIME], volumes: ["/etc:/other:ro"]' }, trusted],
    ['a deactivated profile', { top: DEBUG }, { top: DEBUG, variables: { COMPOSE_PROFILES: 'debug' } }],
    ['`--update` without a script', { update: true }],
    ['a replacement for a release that no longer loads', {}, { web: 'env_file: NODE/removed.env' }],
  ])('adds no access with %s', async (_, next, running = {}) => {
    expect(await compare(running, next, hasSettings)).toEqual({ added: '', wasLoaded: true });
  });
});

it('finds a link that a container could replace', async () => {
  const next = {
    web: 'volumes: ["./data:/data", "./l:/l:ro"]',
    links: { l: 'data/link', 'data/link': '../conf' },
  };
  expect((await compare({}, next, false)).added).toContain('could replace ./data/link with a link');
});

it('does not show the value of a stored variable', async () => {
  const next = { web: 'cgroup_parent: "${PASSWORD}"', variables: { PASSWORD: 'made-up-value-1234' } };
  const { added } = await compare({}, next, true);
  expect(added).toContain('cgroup_parent');
  expect(added).not.toContain('made-up-value');
});

it('reviews a build that the running release has skipped', async () => {
  const running = { web: 'image: shop, build: .', files: DOCKERFILE, prebuilt: ['web'] };
  const next = { ...running, web: 'image: shop, build: { context: ., network: host }' };
  expect((await compare(running, next, true)).added).toBe('Service web is built with `network` set to host.');
  expect((await readReleaseSettings(join(dir, 'next')))?.settings.prebuilt).toEqual(['web']);
});

it("does not count the app's own proxy network as access to the node", async () => {
  const running = { web: 'ports: ["2222:22"]' };
  expect((await compare(running, { ...running, ownProxyNetwork: true }, true)).added).toBe('');
});
