import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { namedAppSource } from '../../../../src/app/identity.ts';
import { recordSchema } from '../../../../src/app/record.ts';
import { clearStep } from '../../../../src/engine/actions/clear.ts';
import { planDestroy } from '../../../../src/engine/planner/destroy.ts';
import type { StepFakes } from '../../../support/steps.ts';

const ANONYMOUS = 'a'.repeat(64);

interface NodeContents {
  /** Each container of the project `shop`, whether covey has started it, and its volumes. */
  containers: [id: string, isManaged: boolean, ...volumes: string[]][];
  /** The labels of each volume of Docker's `local` driver. */
  local: Record<string, Record<string, string>>;
  stored?: string[];
}

/** Runs the step with which `covey app destroy shop` cleans up a node, and returns what remains. */
async function remainsAfterDestroy({ containers, local, stored = [] }: NodeContents) {
  const deployRoot = await mkdtemp(path.join(tmpdir(), 'covey-clear-'));
  onTestFinished(() => rm(deployRoot, { recursive: true }));
  const running = new Map(
    containers.map(([id, isManaged, ...names]) => {
      const workingDir = isManaged ? `${deployRoot}/shop-1` : '/home/ann/shop';
      const mounts = names.map((name) => ({ volume: true, name }));
      return [id, { id, name: id, project: 'shop', service: id, dependsOn: [], workingDir, mounts }];
    }),
  );
  const stopped: string[] = [];
  const inDocker = new Set([...Object.keys(local), ...stored]);
  const inStore = new Set(stored);
  let hasNetworks = true;
  const deps = {
    engine: {
      containers: async ({ volume }: { volume?: string }) =>
        [...running.values()].filter(({ mounts }) => !volume || mounts.some(({ name }) => name === volume)),
      stopContainer: async (id: string) => void stopped.push(id),
      removeContainer: async (id: string) => void running.delete(id),
      volumes: async () => [...inDocker],
      localVolume: async (name: string) => local[name] && { mountpoint: '', labels: local[name] },
      removeVolume: async (name: string) => void inDocker.delete(name),
      removeNetworks: async () => {
        hasNetworks = false;
      },
    },
    store: {
      provisional: async () => [],
      exists: async (name: string) => inStore.has(name),
      newest: async () => null,
      snapshot: async () => '',
      remove: async (name: string) => inStore.delete(name),
    },
    registration: { registered: async () => [] },
    deployRoot,
  } as unknown as StepFakes;
  const { repo, branch } = namedAppSource('shop');
  const outside = { volumes: [] };
  const record = recordSchema.parse({ repo_url: repo, branch, master: 'n1', volumes: ['shop_db'], outside });
  const existing = { name: 'shop', record, index: 1 };
  const input = {
    coordinator: 'n1',
    root: deployRoot,
    project: 'shop',
    existing,
    live: ['n2'],
    survey: null,
  };
  const options = {
    signal: new AbortController().signal,
    report: () => undefined,
    mandate: { app: 'shop', fence: 1, operation: 'o' },
  };
  for (const { action } of planDestroy(input).steps)
    if (action.kind === 'clear') await clearStep.run(deps, action, options);
  return {
    containers: [...running.keys()],
    stopped,
    volumes: [...inDocker],
    stored: [...inStore],
    hasNetworks,
  };
}

describe('destroying an app whose name a compose project on another node has too', () => {
  it('leaves the containers, volumes and networks of that project alone', async () => {
    const local = { shop_db: {}, [ANONYMOUS]: {} };
    expect(await remainsAfterDestroy({ containers: [['db', false, 'shop_db', ANONYMOUS]], local })).toEqual({
      containers: ['db'],
      stopped: [],
      volumes: ['shop_db', ANONYMOUS],
      stored: [],
      hasNetworks: true,
    });
  });

  it('leaves its volumes alone if it has no containers', async () => {
    const { volumes } = await remainsAfterDestroy({ containers: [], local: { shop_db: {}, shop_files: {} } });
    expect(volumes).toEqual(['shop_db', 'shop_files']);
  });

  it("removes the app's own containers, volumes and caches", async () => {
    const remains = await remainsAfterDestroy({
      containers: [['web', true, 'shop_db', 'shop_files', ANONYMOUS]],
      local: { shop_files: {}, shop_cache: { 'covey.cache': 'true' }, [ANONYMOUS]: {} },
      stored: ['shop_db'],
    });
    expect(remains).toEqual({
      containers: [],
      stopped: ['web'],
      volumes: [],
      stored: [],
      hasNetworks: false,
    });
  });
});
