import { parseUsageRange, timeAxisOf } from '../../../src/handlers/metrics/usage/ranges.ts';
import type { fakeCluster } from '../fake-cluster.ts';

/** Returns a full series of the range, with values around `mean`. */
const wave = (range: string, mean: number, shift = 0): number[] =>
  Array.from({ length: parseUsageRange(range).count }, (_, at) =>
    Math.round(mean * (1 + 0.4 * Math.sin((at + shift) / 14) + 0.08 * Math.sin(at * 1.7))),
  );

/** Gives all apps and nodes a week of history. */
export function addChartsResponses({ responses, apps }: ReturnType<typeof fakeCluster>): void {
  const { Traffic } = responses;
  responses.Usage = () => ({
    apps: apps.map(({ name }, at) => ({
      app: name,
      total: Math.round(120_000 / (at + 1)),
      series: wave('day', 500, at * 20).filter((_, index) => index % 6 === 0),
      intervalMs: 3_600_000,
    })),
    resources: apps.map(({ name, master }, at) => ({
      app: name,
      master,
      cpuPercent: 12 / (at + 1),
      memoryBytes: 4e8 / (at + 1),
      processes: 20,
      diskBytes: 2e9 / (at + 1),
      snapshots: 24,
      requests: Math.round(5_000 / (at + 1)),
      errors: 0,
    })),
    problems: [],
  });
  responses.Loads = ({ node: name, range = '' }) => ({
    ...timeAxisOf(range, Date.now()),
    nodes: [
      {
        name,
        cpu: wave(range, 30),
        memory: wave(range, 50, 9),
        store: wave(range, 15, 60),
        networkKb: wave(range, 900, 30),
      },
    ],
  });
  responses.Traffic = async ({ app = '', range = '' }) => ({
    ...(await Traffic?.({ app })),
    ...timeAxisOf(range, Date.now()),
    sites: (apps.find(({ name }) => name === app)?.urls ?? []).map((url) => {
      const requests = wave(range, parseUsageRange(range).intervalMs / 200);
      const errors = requests.map((count, at) => (at % 70 === 50 ? Math.round(count / 5) : 0));
      return { host: new URL(url).host, requests, errors, slowMs: wave(range, 120, 30) };
    }),
    past: [
      {
        node: 'node1',
        cpu: wave(range, 60),
        cpuHundredths: wave(range, 6_000),
        memoryMb: wave(range, 500, 50),
        lagS: wave(range, 40, 3),
      },
    ],
  });
}
