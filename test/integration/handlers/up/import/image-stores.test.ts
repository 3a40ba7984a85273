import { afterAll, beforeAll, expect, it } from 'vitest';
import { loadForeignArchive } from '../../../../../src/docker/images/foreign-archive.ts';
import { importedImageName, importedImagePattern } from '../../../../../src/docker/images/image-name.ts';
import { streamCommandOutput } from '../../../../../src/lib/command.ts';
import { startTestEngine, type TestEngine } from '../../../../support/engines.ts';

const { signal } = new AbortController();
let engines: Record<'graph' | 'containerd', TestEngine>;

beforeAll(async () => {
  const [graph, containerd] = await Promise.all([startTestEngine('graph'), startTestEngine('containerd')]);
  engines = { graph, containerd };
});
afterAll(() => Promise.all(Object.values(engines).map((each) => each.stop())));

it.each([
  ['graph', 'containerd'],
  ['containerd', 'graph'],
] as const)(
  'an image from the %s store arrives in the %s store with its layers and one tag',
  async (from, to) => {
    const [source, { engine }] = [engines[from], engines[to]];
    const id = await source.build(`shop-${from}:latest`, [`first-${from}`, `second-${from}`]);
    const name = importedImageName('shop', from, id);
    const save = streamCommandOutput('docker', ['--host', source.host, 'save', '--', id], {
      signal,
      label: 'save',
    });
    await loadForeignArchive(save, {
      name,
      load: (archive, stop) => engine.loadImages(archive, { signal: stop }),
      assertSize: () => undefined,
      signal,
    });
    expect((await engine.image(name))?.layers).toEqual((await source.engine.image(id))?.layers);
    expect(await engine.imageNames('covey-import/*')).toEqual([name]);
    expect((await engine.imageSizes(importedImagePattern(from))).size).toBe(1);
    expect(await engine.imageId(`shop-${from}:latest`)).toBeUndefined();
  },
);
