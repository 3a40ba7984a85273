import { afterEach, expect, test, vi } from 'vitest';
import type { Progress__Output as Progress } from '../../../src/generated/covey/v1/Progress.ts';
import type { ClusterCalls } from '../../../src/workflows/calls.ts';
import { type DrillLoadSeries, runDrillOperation } from '../../../src/workflows/drill.ts';
import { fakeOperation } from '../../support/fake-cluster.ts';
import { shop, startCluster } from '../cli/drill-nodes.ts';
import { useCertificates } from '../cli/run-cli.ts';
import { findAccessibilityViolations, openUi, useBrowser } from './browser.ts';

useCertificates();
useBrowser();

let cluster: Awaited<ReturnType<typeof startCluster>> | undefined;
afterEach(async () => {
  await cluster?.end();
  cluster = undefined;
});

/** Runs a drill on an app that three nodes serve. `during` runs while the app moves to node2. */
async function runDrill(during: (nodes: Awaited<ReturnType<typeof startCluster>>['nodes']) => Promise<void>) {
  cluster = await startCluster();
  const { nodes } = cluster;
  const app = { ...shop(), maintenance: false };
  const called: string[] = [];
  const calls: ClusterCalls = {
    call: async <Reply>(method: string) => {
      called.push(method);
      const members = nodes.map(({ name, address }) => ({ name, address, state: 'alive', version: '1' }));
      return { app, apps: [app], nodes: members } as Reply;
    },
    deploy: async function* (request) {
      const { master } = request as { master: string };
      called.push(master);
      yield { step: { title: 'start', node: master } } as Progress;
      if (master === 'node2') await during(nodes);
      app.master = master;
    },
  };
  const events = await Array.fromAsync(
    runDrillOperation(calls, { app: 'shop' }, new AbortController().signal),
  );
  const last = new Map(events.flatMap(({ step }) => (step ? [[step.id, step.state]] : [])));
  const load = events.findLast((each) => each.load)?.load as DrillLoadSeries;
  const sum = (numbers: number[]) => numbers.reduce((all, each) => all + each, 0);
  return {
    called,
    states: [...last].flat().join(' '),
    requests: sum(load.requests),
    failed: sum(load.failed),
    warnings: events.flatMap(({ warning }) => warning || []),
  };
}

test('a drill redeploys, moves and moves back under load, and reports the request counts', async () => {
  const { called, states, requests, failed, warnings } = await runDrill(async () => undefined);
  // `Plan` checks the caller's permission before any request is sent.
  expect(called).toEqual(['App', 'Nodes', 'Plan', 'node1', 'node2', 'node1']);
  expect(states).toBe('redeploy DONE there DONE back DONE');
  expect(requests).toBeGreaterThan(100);
  expect([failed, warnings]).toEqual([0, []]);
});

test('a drill reports when and through which node a request failed', async () => {
  const { failed, warnings } = await runDrill(async ([, node2]) => {
    if (!node2) return;
    node2.status = 503;
    const { requestCount } = node2;
    await vi.waitFor(() => expect(node2.requestCount).toBeGreaterThan(requestCount + 5), 10_000);
    node2.status = 200;
  });
  expect(failed).toBeGreaterThan(0);
  expect(warnings[0]).toMatch(
    /^A request through node2 \(https?, .+\) failed after \d+\.\d s: 503 instead of 200\.$/,
  );
});

test('the web UI charts the requests of a drill', async () => {
  const load = { span: 1_000, requests: [50, 50, 50], failed: [0, 2, 0], longest: [12, 900, 30] };
  const { page, navigate, byRole, waitForText, errors } = await openUi({
    run: async function* (method, request) {
      yield* fakeOperation(method, request, async () => undefined);
      yield { load } as object;
    },
  });
  await navigate('#/app/shop_main.41111');
  await byRole('button', 'More actions').click();
  await byRole('button', 'Drill').click();
  await waitForText('covey debug drill shop_main.41111');
  await page.locator('dialog li').wait();
  await page.locator('dialog button[type=submit]').click();
  await byRole('button', 'Details').click();
  await waitForText('150 requests, 2 failed');
  await waitForText('Peak 900 ms');
  await page.locator('dialog .chart canvas').wait();
  expect(await findAccessibilityViolations(page)).toEqual([]);
  expect(errors).toEqual([]);
});
