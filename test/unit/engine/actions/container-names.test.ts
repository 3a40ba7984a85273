import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { writePinnedModel } from '../../../../src/docker/compose/release-files.ts';
import {
  canonicalContainerName,
  normalizeContainerNames,
  removeEarlierReplicas,
} from '../../../../src/engine/actions/container-names.ts';

it.each([
  ['foo-web-1', 1, 'foo-web-1'],
  ['foo-web-12', 12, 'foo-web-1'],
  ['foo_web_3', 3, 'foo_web_1'],
  // This container has already been renamed.
  ['foo-web-1', 3, 'foo-web-1'],
  ['my-web', 1, 'my-web'],
  ['foo-web-run-0c1f2e', 1, 'foo-web-run-0c1f2e'],
])('the canonical name of %s with number %i is %s', (name, number, first) => {
  expect(canonicalContainerName({ name, number })).toBe(first);
});

it.each<[string, [string, string, number][], string[]]>([
  ['renames the only container of a service', [['foo-web-3', 'web', 3]], ['foo-web-3 is foo-web-1']],
  [
    'renames a container whose service also has a one-off container',
    [
      ['foo-web-3', 'web', 3],
      ['foo-web-run-0c', 'web', 1],
    ],
    ['foo-web-3 is foo-web-1'],
  ],
  [
    'renames none of several replicas',
    [
      ['foo-web-2', 'web', 2],
      ['foo-web-3', 'web', 3],
    ],
    [],
  ],
  [
    'does not rename a container to a name that is in use',
    [
      ['foo-web-1', 'web', 2],
      ['foo-web-3', 'web', 3],
    ],
    [],
  ],
  [
    'treats each service separately',
    [
      ['foo-web-1', 'web', 1],
      ['foo-api-2', 'api', 2],
    ],
    ['foo-api-2 is foo-api-1'],
  ],
])('normalizing container names %s', async (_, found, renamed) => {
  const calls: string[] = [];
  const containers = found.map(([name, service, number]) => ({ id: name, name, service, number }));
  const engine = {
    containers: async () => containers,
    renameContainer: async (id: string, name: string) => void calls.push(`${id} is ${name}`),
  };
  await normalizeContainerNames(
    engine as unknown as Parameters<typeof normalizeContainerNames>[0],
    'foo',
    new AbortController().signal,
  );
  expect(calls).toEqual(renamed);
});

it('removes only the earlier stopped containers without data of a service with several replicas', async ({
  onTestFinished,
}) => {
  const folder = await mkdtemp(join(tmpdir(), 'covey-replicas-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  await writePinnedModel(folder, 'foo', { services: { web: { scale: 2 }, db: {} } });
  const anonymous = { volume: true, writable: true, name: 'a'.repeat(64), target: '/data' };
  const containers = [
    { id: 'earlier' },
    { id: 'running', state: 'running' },
    { id: 'current', workingDir: folder },
    { id: 'one-off', oneOff: true },
    { id: 'with data', mounts: [anonymous] },
    { id: 'single', service: 'db' },
  ].map((each) => ({ service: 'web', state: 'exited', workingDir: '/earlier', mounts: [], ...each }));
  const removed: string[] = [];
  const engine = { containers: async () => containers, removeContainer: async (id) => removed.push(id) };
  await removeEarlierReplicas(engine, { folder, project: 'foo' }, new AbortController().signal);
  expect(removed).toEqual(['earlier']);
});
