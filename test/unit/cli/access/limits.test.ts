import { expect, test } from 'vitest';
import { limitRows } from '../../../../src/cli/access/limits.ts';
import type { Limits__Output as Limits } from '../../../../src/generated/covey/v1/Limits.ts';

const GIB = 1024 ** 3;
const limits: Limits = {
  repositories: [],
  domains: [],
  nodes: [],
  runtime: '',
  firstPort: 0,
  lastPort: 0,
  apps: 5,
  cpus: 4,
  memoryBytes: 8 * GIB,
  diskBytes: 50 * GIB,
  imageBytes: 20 * GIB,
};
const unlimited = { ...limits, apps: 0, cpus: 0, memoryBytes: 0, diskBytes: 0, imageBytes: 0 };
const disk = { node: 'n1', tenant: 'agency', diskBytes: 3.2 * GIB, imageBytes: GIB };
const usage = {
  cpus: 1.5,
  memoryBytes: 0.75 * GIB,
  disks: [disk, { ...disk, node: 'n2', diskBytes: GIB, imageBytes: 0 }],
};

const amounts = (...args: Parameters<typeof limitRows>) => {
  const rows = Object.fromEntries(limitRows(...args));
  return ['apps', 'cpus', 'memory', 'disk', 'images'].map((label) => rows[label]);
};

test('shows the usage next to each limit', () => {
  expect(amounts(limits, ['shop'], usage)).toEqual([
    ...['1 of 5', '1.5 of 4', '768 MiB of 8 GiB'],
    ...['50 GiB on each node, used: n1 3.2 GiB, n2 1 GiB', '20 GiB on each node, used: n1 1 GiB'],
  ]);
  expect(amounts(unlimited, ['shop'], usage)).toEqual([
    ...['1, no limit', '1.5, no limit', '768 MiB, no limit'],
    ...['no limit, used: n1 3.2 GiB, n2 1 GiB', 'no limit, used: n1 1 GiB'],
  ]);
});

test('omits the usage if the reply has none', () => {
  expect(amounts(limits, ['shop'], null)).toEqual([
    ...['1 of 5', '4', '8 GiB', '50 GiB on each node', '20 GiB on each node'],
  ]);
  expect(amounts(unlimited, [], null).slice(1)).toEqual(Array(4).fill('no limit'));
});
