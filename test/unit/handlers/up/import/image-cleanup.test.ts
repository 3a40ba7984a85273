import { expect, it } from 'vitest';
import type { ClusterView } from '../../../../../src/cluster/view.ts';
import { importedImageName } from '../../../../../src/docker/images/image-name.ts';
import { createImportedImageCleanup } from '../../../../../src/handlers/up/import/image-cleanup.ts';
import { HOUR_MS } from '../../../../../src/lib/durations.ts';

const IMPORTING = { importing: { source: 'old:/srv' } };

it.each([
  { name: 'keeps the image of a running import', records: [IMPORTING, IMPORTING], hours: 48, isKept: true },
  { name: 'removes the image of a finished import', records: [IMPORTING, {}], hours: 0, isKept: false },
  {
    name: 'removes the image of an abandoned import',
    records: [IMPORTING, undefined],
    hours: 1,
    isKept: false,
  },
  {
    name: 'keeps an image while its app is being created',
    records: [undefined, undefined],
    hours: 1,
    isKept: true,
  },
  {
    name: 'removes an image whose app was never created',
    records: [undefined, undefined],
    hours: 7,
    isKept: false,
  },
])('the cleanup $name', async ({ records, hours, isKept }) => {
  const tags = new Set([importedImageName('shop', '', `sha256:${'a'.repeat(64)}`)]);
  const state = { now: 0, apps: [] as object[] };
  const cleanup = createImportedImageCleanup({
    engine: { imageNames: async () => [...tags], untagImage: async (name) => tags.delete(name) },
    view: () => ({ apps: state.apps }) as unknown as ClusterView,
    now: () => state.now,
  });
  for (const record of records) {
    state.apps = record ? [{ name: 'shop', record }] : [];
    await cleanup.sweep(new AbortController().signal);
    state.now += hours * HOUR_MS;
  }
  expect(tags.size).toBe(isKept ? 1 : 0);
});
