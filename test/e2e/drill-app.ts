import { expect } from 'vitest';
import { z } from 'zod';
import { covey, eventually, NODES, type NodeName, type PublishedApp, runOn } from './support.ts';

const OPTIONS = ['--yes', '--json', '--path', '/release', '--rate', '60'];

const drillSchema = z.object({
  sites: z.array(z.string()),
  phases: z.array(z.object({ phase: z.string(), master: z.string(), state: z.string() })),
  all: z.object({ requests: z.number(), failed: z.number() }),
  nodes: z.array(z.object({ node: z.string(), requests: z.number(), failed: z.number() })),
  failures: z.array(z.unknown()),
});

export async function waitForAllNodes(): Promise<void> {
  for (const node of NODES)
    await eventually(
      () => covey(node, 'node', 'list'),
      ({ stdout }) => stdout.split(' alive ').length === NODES.length + 1 && !stdout.includes('unreachable'),
      180_000,
    );
}

/** Runs `covey debug drill` on a node. */
export async function drill(app: PublishedApp, node: NodeName, extraArgs: readonly string[]) {
  const argv = ['covey', 'debug', 'drill', app.name, ...OPTIONS, ...extraArgs];
  const { stdout, stderr, exitCode } = await runOn(node, argv);
  const last = stdout.trim().split('\n').at(-1) ?? '';
  // A drill that fails to start prints only the error.
  if (!last.includes('"phases"')) throw new Error(`${exitCode}: ${stdout}${stderr}`);
  return { report: drillSchema.parse(JSON.parse(last)), stderr, exitCode };
}

/** Checks that every phase finished and that no request failed through any node. */
export function expectNoFailedRequests(
  { report, stderr, exitCode }: Awaited<ReturnType<typeof drill>>,
  host: string,
): void {
  const { failures, all, phases, sites, nodes } = report;
  expect({ failures, failed: all.failed, stderr, exitCode }).toEqual({
    failures: [],
    failed: 0,
    stderr: '',
    exitCode: 0,
  });
  expect(phases.filter(({ state }) => state !== 'done')).toEqual([]);
  expect(sites).toEqual([`http://${host}/release`, `https://${host}/release`]);
  expect(nodes.map(({ node }) => node)).toEqual([...NODES]);
  for (const { requests } of nodes) expect(requests).toBeGreaterThan(50);
}
