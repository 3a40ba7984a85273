import { eventually, must, type NodeName } from './support.ts';

export const waitUntilAlive = (observer: NodeName, node: NodeName) =>
  eventually(
    async () =>
      (await must(observer, 'covey', 'node', 'list')).split('\n').find((line) => line.startsWith(node)),
    (line) => line?.includes('alive') ?? false,
    120_000,
  );
