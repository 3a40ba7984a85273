import { expect, it } from 'vitest';
import type { Container } from '../../../../../src/docker/containers.ts';
import { createAppSizeMeter } from '../../../../../src/handlers/nodes/placement/app-sizes.ts';
import { GIB } from '../../../../../src/lib/bytes.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import { fakeMemory } from '../../../../support/memory.ts';

const { signal } = new AbortController();
const record = (master: string) => JSON.stringify({ repo_url: 'r', branch: 'b', master, volumes: ['db'] });

it("measures a master's running containers and data once a minute, and survives a failed measurement", async () => {
  const states = [
    { state: 'running' },
    { state: 'paused' },
    { state: 'exited' },
    { state: 'running', oneOff: true },
  ];
  let now = 0;
  let dataSize = async () => GIB;
  let published: unknown[] = [];
  const measure = createAppSizeMeter(
    {
      node: 'n1',
      view: fakeMemory({ records: { shop: record('n1'), blog: record('n2') } }).view,
      containers: () => states.map((each) => ({ project: 'shop', ...each }) as Container),
      engine: { usage: async () => ({ cpu: 1, diskBytes: 0, memory: 9 * GIB, workingMemory: GIB }) },
      dataSize: () => dataSize(),
      publish: (_, facts) => {
        published = [...facts.values()];
      },
      logger: createLogger({ level: 'silent' }),
    },
    () => now,
  );
  const sizesAt = async (seconds: number) => {
    now = seconds * 1_000;
    await measure(signal);
    return published;
  };
  expect(await sizesAt(0)).toEqual([{ app: 'shop', memoryBytes: 2 * GIB, dataBytes: GIB }]);
  dataSize = async () => 4 * GIB - 5;
  expect(await sizesAt(59)).toMatchObject([{ dataBytes: GIB }]);
  expect(await sizesAt(60)).toMatchObject([{ dataBytes: 4 * GIB }]);
  dataSize = () => Promise.reject(new Error('du failed'));
  expect(await sizesAt(120)).toMatchObject([{ dataBytes: 4 * GIB }]);
});

it.each([
  { walkMs: 10, walks: 2 },
  { walkMs: 3_000, walks: 1 },
])(
  'a changed record causes a new walk of the volumes only if walks are quick: %j',
  async ({ walkMs, walks }) => {
    const counts = { walks: 0, memory: 0 };
    let now = 0;
    let index = 1;
    const view = fakeMemory({ records: { shop: record('n1') } }).view();
    const measure = createAppSizeMeter(
      {
        node: 'n1',
        view: () => ({ ...view, apps: view.apps.map((app) => ({ ...app, index })) }),
        containers: () => [{ project: 'shop', state: 'running' } as Container],
        engine: {
          usage: async () => {
            now += 1_000;
            counts.memory++;
            return { cpu: 1, diskBytes: 0, memory: GIB, workingMemory: GIB };
          },
        },
        dataSize: async () => {
          now += walkMs;
          counts.walks++;
          return GIB;
        },
        publish: () => undefined,
        logger: createLogger({ level: 'silent' }),
      },
      () => now,
    );
    await measure(signal);
    index++;
    now += 5_000;
    await measure(signal);
    expect(counts).toEqual({ walks, memory: 2 });
    now += 600_000;
    await measure(signal);
    expect(counts.walks).toBe(walks + 1);
  },
);
