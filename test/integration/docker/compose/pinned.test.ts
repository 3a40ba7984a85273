import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { unpinRelease } from '../../../../src/docker/compose/release-files.ts';
import { createDockerEngine } from '../../../../src/docker/engine.ts';
import { retainedImageName } from '../../../../src/docker/images/image-name.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { TINY_IMAGE } from '../../../support/docker-tools.ts';
import { compose, dir, dockerConfig, project, useCompose, write } from '../compose-fixture.ts';

useCompose();

const engine = createDockerEngine();
const logLimits = { maxSize: '10m', maxFile: 3 };
const logging = { driver: 'json-file', options: { 'max-size': '10m', 'max-file': '3' } };
/** Runs compose as an operator would: only the directory selects the project and its files. */
const plainCompose = (args: string[], cwd = dir) =>
  runCommand('docker', ['compose', ...args], { cwd, env: { DOCKER_CONFIG: dockerConfig } });
const plainComposeConfig = async () =>
  JSON.parse((await plainCompose(['config', '--format', 'json'])).stdout);

const image = `image: ${TINY_IMAGE}`;

it.each<[string, Record<string, string>]>([
  [
    'a single file',
    { 'docker-compose.yml': `services: {web: {${image}}, own: {${image}, logging: {driver: none}}}` },
  ],
  [
    'an override file with another base name',
    {
      'docker-compose.yml': `services: {web: {${image}}, own: {${image}}}`,
      'compose.override.yaml': 'services: {web: {environment: {A: b}}, own: {logging: {driver: none}}}',
    },
  ],
  [
    'files named by COMPOSE_FILE in .env',
    {
      'docker-compose.yml': 'services: {other: {image: other}}',
      'prod/app.yml': `services: {web: {${image}, volumes: [".:/here"]}, own: {${image}}}`,
      'more.yml': 'services: {own: {logging: {driver: none}}}',
      '.env':
        'PLACE=prod\nCOMPOSE_PATH_SEPARATOR=,\nexport COMPOSE_FILE="$' + '{PLACE}/app.yml,more.yml" # both\n',
    },
  ],
  [
    'an included file',
    {
      'compose.yml': `include: [web.yml]\nservices: {own: {${image}, logging: {driver: none}}}`,
      'web.yml': `services: {web: {${image}}}`,
    },
  ],
  [
    'a wide range of compose features',
    {
      '.env': 'WORD="a b"\nDOLLAR=a$$b\n',
      'more.env': 'FROM_FILE=$' + '{WORD}\n',
      'secret.txt': 'x',
      'compose.yml': `
x-covey: {takeover: {after: 1m}}
x-shared: &shared {restart: unless-stopped, ulimits: {nofile: {soft: 1024, hard: 2048}}}
services:
  web:
    <<: *shared
    ${image}
    env_file: [.env, more.env]
    environment: {CADDYFILE: 'http://a { reverse_proxy $CONTAINER:80 }', PRICE: '5 $$', "on": "yes", NUMBER: 010, EMPTY: }
    command: sh -c 'echo "$$HOME $\{WORD}"'
    healthcheck: {test: ["CMD-SHELL", "test $$(id -u) = 0"], interval: 1m30s, start_period: 6m}
    ports: ["127.0.0.1:8081:80/udp", {target: 81, published: "9000-9005", mode: host}]
    labels: ["a=b$$c", "d"]
    depends_on: {own: {condition: service_healthy, restart: true}, later: {condition: service_started, required: false}}
    secrets: [key, {source: key, target: other, mode: 0400}]
    configs: [{source: text, target: /text}]
    extra_hosts: ["x:127.0.0.1"]
    tmpfs: /tmp
    stop_grace_period: 1m
    deploy: {resources: {limits: {memory: 50M, cpus: "0.5"}}, replicas: 1}
    volumes: [data:/data:ro, ./here:/here, {type: tmpfs, target: /t, tmpfs: {size: 1000}}]
    networks: {default: {aliases: [w]}, outside: , more: {}}
    links: ["own:other"]
    external_links: ["somebody:db"]
  own: {${image}, logging: {driver: none}, healthcheck: {disable: true}}
  later: {${image}, profiles: [tools]}
volumes: {data: {labels: {covey.retention: "1h:1d"}, driver_opts: {o: "size=1"}}}
networks: {outside: {external: true, name: cluster_default}, more: {}}
secrets: {key: {file: ./secret.txt}}
configs: {text: {content: "cost $$5 $\{WORD}"}}
`.replaceAll('$\\{', '${'),
    },
  ],
])(
  'pinning an app with %s preserves its configuration, pins its images and limits its logs',
  async (_, files) => {
    for (const [name, text] of Object.entries(files)) await write(name, text);
    const before = await compose.config(dir, project);
    await compose.pin(dir, project, {
      images: { web: 'covey-kept/x:1', own: 'covey-kept/x:2' },
      logLimits,
    });
    expect(await compose.config(dir, project)).toEqual(before);

    const { services, 'x-covey-source': _source, ...rest } = await plainComposeConfig();
    const original = JSON.parse(JSON.stringify(before));
    expect(rest).toEqual({
      ...JSON.parse(JSON.stringify(original).replaceAll('$', '$$$$')),
      services: undefined,
    });
    expect(services.web).toMatchObject({ image: 'covey-kept/x:1', pull_policy: 'never', logging });
    expect(services.own).toMatchObject({ image: 'covey-kept/x:2', logging: { driver: 'none' } });
    expect(services.web.environment ?? {}).not.toHaveProperty('COMPOSE_PROJECT_NAME');

    // Compose must load the same services from a subdirectory of the release and from outside it.
    await write('bin/tool', '');
    for (const from of [path.join(dir, 'bin'), '/']) {
      const { stdout } = await plainCompose(['--project-directory', dir, 'config', '--format', 'json'], from);
      expect(JSON.parse(stdout).services).toEqual(services);
    }

    await unpinRelease(dir);
    expect(await compose.config(dir, project)).toEqual(before);
    expect(await readFile(path.join(dir, '.env'), 'utf8')).toBe(files['.env'] ?? '');

    const tenant = { name: 'alice', runtime: 'runsc' };
    await compose.pin(dir, project, { images: { web: 'covey-kept/x:1' }, logLimits, tenant });
    expect(await compose.config(dir, project)).toEqual(before);
  },
);

it('covey and a manual `up` start the pinned image after its name has moved to another image', async () => {
  const runKeys = 'command: [/bin/sleep, "600"], stop_grace_period: 0s';
  const name = `${project}-shared:1`;
  await write('Dockerfile', `FROM ${TINY_IMAGE}\nENV RELEASE=one\n`);
  await write(
    'compose.yml',
    `services: {web: {build: ., image: "${name}", pull_policy: always, ${runKeys}}}`,
  );
  const alias = (service: string) => `covey-kept/${project}:built-${service}`;
  try {
    await compose.build(dir, project, { alias });
    const id = await engine.imageId(alias('web'));
    expect(id).toBe(await engine.imageId(name));
    const pinnedName = retainedImageName(project, id ?? '');
    await engine.tagImage(id ?? '', pinnedName);
    await compose.pin(dir, project, { images: { web: pinnedName }, logLimits });
    // Simulate another app that builds an image with the same name.
    await runCommand('docker', ['tag', TINY_IMAGE, name]);

    await compose.up(dir, project);
    const started = await engine.containers({ project });
    expect(started).toMatchObject([{ service: 'web', image: name, imageId: id }]);
    await plainCompose(['up', '--detach']);
    await plainCompose(['up', '--detach', '--build']);
    await compose.up(dir, project);
    expect(await engine.containers({ project })).toEqual(started);
    const logConfig = await runCommand('docker', [
      'inspect',
      '--format',
      '{{json .HostConfig.LogConfig}}',
      `${project}-web-1`,
    ]);
    expect(JSON.parse(logConfig.stdout)).toEqual({ Type: 'json-file', Config: logging.options });
  } finally {
    await compose.down(dir, project);
    const names = await engine.imageNames(`covey-kept/${project}`);
    await runCommand('docker', ['rmi', '--force', name, ...names], { accept: [0, 1] });
  }
});

it("loggingDriver returns Docker's default logging driver", async () => {
  const { stdout } = await runCommand('docker', ['info', '--format', '{{.LoggingDriver}}']);
  expect(await engine.loggingDriver()).toBe(stdout.trim());
});

it.each([
  ['scale: 1', 'scale: 3'],
  ['deploy: {replicas: 2}', 'deploy: {replicas: 3}'],
])('all containers of a service belong to the release that changes `%s` to `%s`', async (...counts) => {
  onTestFinished(async () => {
    await plainCompose(['--project-name', project, 'down', '--timeout', '0'], '/');
  });
  const idle = `${image}, command: [/bin/sleep, "600"], stop_grace_period: 0s, network_mode: none`;
  for (const [index, count] of counts.entries()) {
    await write(`release${index}/compose.yml`, `services: {web: {${idle}, ${count}}, db: {${idle}}}`);
    const release = path.join(dir, `release${index}`);
    const declared = await compose.config(release, project);
    await compose.pin(release, project, { images: {}, logLimits });
    expect(await compose.config(release, project)).toEqual(declared);
    await compose.up(release, project);
  }
  const containers = await engine.containers({ project });
  const releases = containers.map(({ service, workingDir }) => `${service} ${path.basename(workingDir)}`);
  expect(releases.toSorted()).toEqual(['db release0', 'web release1', 'web release1', 'web release1']);
});
