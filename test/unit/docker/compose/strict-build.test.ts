import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { buildStrictly, strictBuild } from '../../../../src/docker/compose/strict-build.ts';

const about = { project: 'shop_master.12345', service: 'web', name: 'kept:built-web', cgroup: 'covey/alice' };
const of = (build: object, more: object = {}) =>
  strictBuild({ ...more, services: { web: { build: { context: '/deploy/shop', ...build } } } }, about);

it('builds with images from registries, own caches and the limits of the tenant', () => {
  const { args, input } = of({ dockerfile: 'Dockerfile' });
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

it('takes its input from the file where the Dockerfile stands in it', () => {
  const { args, input } = of({ dockerfile_inline: 'FROM scratch\n' });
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
    'folders besides',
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
  ['a stage', { target: 'prod' }, ['--target=prod']],
  ['nothing of the cache', { no_cache: true }, ['--no-cache']],
])('what the file says: %s', (_, build, expected) => {
  expect(of(build).args).toEqual(expect.arrayContaining(expected));
});

it('a comma or a quote in the path of a secret stays part of it', () => {
  const secrets = { key: { file: '/deploy/shop/a,env="X"' }, other: { file: '/deploy/shop/b' } };
  const { args } = of({ secrets: [{ source: 'key', target: 'npm' }, { source: 'other' }] }, { secrets });
  expect(args).toContain('--secret="type=file","id=npm","src=/deploy/shop/a,env=""X"""');
  expect(args).toContain('--secret="type=file","id=other","src=/deploy/shop/b"');
});

it.each([{ external: true }, { content: 'x' }, { file: '' }, null])(
  'a secret that is no file is refused, as buildx would take one of the node by its name: %j',
  (declared) => {
    const build = { secrets: [{ source: 'key', target: '/etc/covey/tls/node.key' }] };
    expect(() => of(build, { secrets: { key: declared } })).toThrow('not a file in the repository');
  },
);

it('has buildx run no git in what a tenant has brought', async () => {
  const folder = await mkdtemp(path.join(tmpdir(), 'covey-buildx-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const buildx = path.join(folder, 'buildx');
  await writeFile(buildx, '#!/bin/sh\nenv\n', { mode: 0o755 });
  const lines: string[] = [];
  const read = { services: { web: { build: { context: '/deploy/shop' } } } };
  await buildStrictly(read, [about], { onLine: (line) => void lines.push(line) }, buildx);
  expect(lines).toContain('BUILDX_GIT_INFO=false');
});
