import { expect } from 'vitest';
import { z } from 'zod';
import { postNote } from './placement.ts';
import {
  covey,
  deploy,
  destroy,
  eventually,
  NODES,
  type NodeName,
  type PublishedApp,
  publish,
  requestVia,
  rootCertificate,
  runOn,
} from './support.ts';

/** The host name of the drill's app. */
export const HOST = 'drill.lab';
const OPTIONS = ['--yes', '--json', '--path', '/release', '--rate', '60'];

const drillSchema = z.object({
  sites: z.array(z.string()),
  phases: z.array(z.object({ phase: z.string(), master: z.string(), state: z.string() })),
  all: z.object({ requests: z.number(), failed: z.number() }),
  nodes: z.array(z.object({ node: z.string(), requests: z.number(), failed: z.number() })),
  failures: z.array(z.unknown()),
});

/** Deploys the app with master node1 and slave node2, and writes the note `one`. */
export async function deployDrillApp(): Promise<PublishedApp> {
  const app = await publish('drill');
  await destroy(app.http);
  await deploy('node1', app.http, '--master', 'node1', '--slave', 'node2');
  const ca = await rootCertificate('node1');
  await eventually(
    () => requestVia('node1', { host: HOST, path: '/release', ca }),
    ({ status }) => status === 200,
  );
  await postNote('node3', HOST, 'one');
  return app;
}

export async function waitForAllNodes(): Promise<void> {
  for (const node of NODES)
    await eventually(
      () => covey(node, 'nodes'),
      ({ stdout }) => stdout.split(' alive ').length === NODES.length + 1 && !stdout.includes('unreachable'),
      180_000,
    );
}

/** Runs `covey debug drill` on a node. `onLine` receives each line of its progress. */
export async function drill(
  app: PublishedApp,
  node: NodeName,
  extraArgs: readonly string[] = [],
  onLine?: (line: string) => void,
) {
  const argv = ['covey', 'drill', app.name, ...OPTIONS, ...extraArgs];
  const { stdout, stderr, exitCode } = await runOn(node, argv, onLine && { onLine });
  const last = stdout.trim().split('\n').at(-1) ?? '';
  // A drill that fails to start prints only the error.
  if (!last.includes('"phases"')) throw new Error(`${exitCode}: ${stdout}${stderr}`);
  return { report: drillSchema.parse(JSON.parse(last)), stderr, exitCode };
}

/** Checks that every phase finished and that no request failed through any node. */
export function expectNoFailedRequests(
  { report, stderr, exitCode }: Awaited<ReturnType<typeof drill>>,
  host = HOST,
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
