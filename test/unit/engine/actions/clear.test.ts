import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { clearStep } from '../../../../src/engine/actions/clear.ts';
import { formatSnapshotName, parseSnapshotName } from '../../../../src/volumes/snapshot-name.ts';
import type { StepFakes } from '../../../support/steps.ts';

vi.mock('../../../../src/volumes/unchanged.ts', async (original) => ({
  ...(await original<object>()),
  isVolumeUnchangedSince: async () => true,
}));

/**
 * Clears the app `shop` on a node with these volumes and containers. Returns the remaining volumes.
 */
async function volumesAfter(
  present: readonly string[],
  containers: readonly { id: string; project: string; mounts: readonly object[] }[],
  more: object,
  store: object = {},
): Promise<string[]> {
  const deployRoot = await mkdtemp(path.join(tmpdir(), 'covey-clear-'));
  onTestFinished(() => rm(deployRoot, { recursive: true }));
  const volumes = new Set(present);
  const remaining = new Map(containers.map((container) => [container.id, container]));
  const deps = {
    engine: {
      containers: async ({ project, volume }: { project?: string; volume?: string }) =>
        [...remaining.values()].filter(
          (container) =>
            (project === undefined || container.project === project) &&
            (volume === undefined ||
              container.mounts.some((mount) => 'name' in mount && mount.name === volume)),
        ),
      stopContainer: async () => undefined,
      removeContainer: async (id: string) => void remaining.delete(id),
      volumes: async ({ project }: { project?: string }) =>
        [...volumes].filter((volume) => project === undefined || !/^[0-9a-f]{64}$/.test(volume)),
      removeVolume: async (volume: string) => void volumes.delete(volume),
      removeNetworks: async () => undefined,
    },
    store: {
      provisional: async () => [],
      exists: async () => false,
      remove: async () => undefined,
      ...store,
    },
    registration: { registered: async () => [] },
    deployRoot,
  } as unknown as StepFakes;
  const action = { kind: 'clear', name: 'shop', project: 'shop', folder: '', everything: true } as const;
  const options = {
    signal: new AbortController().signal,
    report: () => undefined,
    mandate: { app: 'shop', fence: 1, operation: 'o' },
  };
  await clearStep.run(deps, { ...action, volumes: [], leftTo: '', ...more }, options);
  return [...volumes];
}

it('spares a volume that another app also uses, even if Compose created it for this app', async () => {
  const retained = ['street-data'];
  expect(await volumesAfter(['street-data', 'shop_cache'], [], { spared: retained })).toEqual(retained);
});

it('removes anonymous volumes only if the app is destroyed, and never those that other apps use', async () => {
  const [own, shared, others] = ['a', 'b', 'c'].map((letter) => letter.repeat(64)) as [
    string,
    string,
    string,
  ];
  const mounting = (id: string, project: string, ...names: string[]) => ({
    id,
    project,
    dependsOn: [],
    service: 'web',
    oneOff: false,
    mounts: names.map((name) => ({ volume: true, name })),
  });
  const containers = [mounting('1', 'shop', own, shared), mounting('2', 'blog', shared, others)];
  expect(await volumesAfter([own, shared, others], containers, { unnamed: true })).toEqual([shared, others]);
  expect(await volumesAfter([own, shared, others], containers, {})).toEqual([own, shared, others]);
});

it.each([
  ['gets a snapshot if only replication has saved its state, because that one is thinned out', 0, 1],
  ['gets no snapshot if an operation has saved its state', 1, 0],
])('an unchanged volume that is removed %s', async (_, microseconds, count) => {
  const name = formatSnapshotName('shop_db', Date.UTC(2026, 0, 2) * 1000 + microseconds);
  const store = { exists: async () => true, newest: async () => parseSnapshotName(name), snapshot: vi.fn() };
  await volumesAfter(['shop_db'], [], {}, store);
  expect(store.snapshot).toHaveBeenCalledTimes(count);
});
