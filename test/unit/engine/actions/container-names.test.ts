import { expect, it } from 'vitest';
import {
  canonicalContainerName,
  normalizeContainerNames,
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
