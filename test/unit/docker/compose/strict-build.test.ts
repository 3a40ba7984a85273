import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { buildStrictly, strictBuildCommand } from '../../../../src/docker/compose/strict-build.ts';

const spec = { project: 'shop_master.12345', service: 'web', name: 'kept:built-web', cgroup: 'covey/alice' };
const commandFor = (build: object, topLevel: object = {}) =>
  strictBuildCommand(
    { ...topLevel, services: { web: { build: { context: '/deploy/shop', ...build } } } },
    spec,
  );

it("builds with images from registries, separate caches and the tenant's limits", () => {
  const { args, input } = commandFor({ dockerfile: 'Dockerfile' });
  expect(args).toEqual([
    ...[
      'build',
      '--progress=plain',
      '--load',
      '--pull',
      '--tag=kept:built-web',
      '--cgroup-parent=covey/alice',
    ],
    ...['--file=/deploy/shop/Dockerfile', '--build-arg=BUILDKIT_CACHE_MOUNT_NS=shop_master.12345'],
    ...['--label=com.docker.compose.project=shop_master.12345', '--label=com.docker.compose.service=web'],
    '/deploy/shop',
  ]);
  expect(input).toBeUndefined();
});

it('passes an inline Dockerfile on stdin', () => {
  const { args, input } = commandFor({ dockerfile_inline: 'FROM scratch\n' });
  expect(args).toContain('--file=-');
  expect(input).toBe('FROM scratch\n');
});

it.each<[string, object, string[]]>([
  [
    'arguments',
    { args: { A: '1=2', B: null, C: 3 } },
    ['--build-arg=A=1=2', '--build-arg=B', '--build-arg=C=3'],
  ],
  ['labels', { labels: { 'a.b': 'c d' } }, ['--label=a.b=c d']],
  [
    'additional contexts',
    { additional_contexts: { more: '/deploy/shop/more' } },
    ['--build-context=more=/deploy/shop/more'],
  ],
  ['hosts', { extra_hosts: ['db=10.0.0.1', 'v6=::1'] }, ['--add-host=db:10.0.0.1', '--add-host=v6:::1']],
  [
    'ulimits',
    { ulimits: { nproc: 9, nofile: { soft: 1, hard: 2 } } },
    ['--ulimit=nproc=9', '--ulimit=nofile=1:2'],
  ],
  ['no network', { network: 'none' }, ['--network=none']],
  ['platforms', { platforms: ['linux/amd64', 'linux/arm64'] }, ['--platform=linux/amd64,linux/arm64']],
  ['attestations', { provenance: 'false', sbom: true }, ['--provenance=false', '--sbom=true']],
  ['shared memory', { shm_size: '67108864' }, ['--shm-size=67108864']],
  ['a target stage', { target: 'prod' }, ['--target=prod']],
  ['no cache', { no_cache: true }, ['--no-cache']],
])('converts a build setting to buildx flags: %s', (_, build, expected) => {
  expect(commandFor(build).args).toEqual(expect.arrayContaining(expected));
});

it('quotes commas and quotation marks in the path of a secret', () => {
  const secrets = { key: { file: '/deploy/shop/a,env="X"' }, other: { file: '/deploy/shop/b' } };
  const { args } = commandFor(
    { secrets: [{ source: 'key', target: 'npm' }, { source: 'other' }] },
    { secrets },
  );
  expect(args).toContain('--secret="type=file","id=npm","src=/deploy/shop/a,env=""X"""');
  expect(args).toContain('--secret="type=file","id=other","src=/deploy/shop/b"');
});

it.each([{ external: true }, { content: 'x' }, { file: '' }, null])(
  'rejects a secret that is not a file, because buildx would read it from the node: %j',
  (declared) => {
    const build = { secrets: [{ source: 'key', target: '/etc/covey/tls/node.key' }] };
    expect(() => commandFor(build, { secrets: { key: declared } })).toThrow('not a file in the repository');
  },
);

it("stops buildx from running git in a tenant's build context", async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'covey-buildx-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const buildx = path.join(dir, 'buildx');
  await writeFile(buildx, '#!/bin/sh\nenv\n', { mode: 0o755 });
  const lines: string[] = [];
  const model = { services: { web: { build: { context: '/deploy/shop' } } } };
  await buildStrictly(model, [spec], { onLine: (line) => void lines.push(line) }, buildx);
  expect(lines).toContain('BUILDX_GIT_INFO=false');
});
