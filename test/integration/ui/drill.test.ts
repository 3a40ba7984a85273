import { afterEach, expect, test, vi } from 'vitest';
import type { Progress__Output as Progress } from '../../../src/generated/covey/v1/Progress.ts';
import type { ClusterCalls } from '../../../src/workflows/calls.ts';
import { drill, type Load } from '../../../src/workflows/drill.ts';
import { madeUpOperation } from '../../support/made-up-desk.ts';
import { shop, startCluster } from '../cli/drill-nodes.ts';
import { useCertificates } from '../cli/runs.ts';
import { barriers, opened, useBrowser } from './browser.ts';

useCertificates();
useBrowser();

let cluster: Awaited<ReturnType<typeof startCluster>> | undefined;
afterEach(async () => {
  await cluster?.end();
  cluster = undefined;
});

/** A drill of an app that three nodes serve; `during` is done while the app goes to node2. */
async function drilled(during: (nodes: Awaited<ReturnType<typeof startCluster>>['nodes']) => Promise<void>) {
  cluster = await startCluster();
  const { nodes } = cluster;
  const app = { ...shop(), maintenance: false };
  const asked: string[] = [];
  const calls: ClusterCalls = {
    ask: async <Reply>(method: string) => {
      asked.push(method);
      const members = nodes.map(({ name, address }) => ({ name, address, state: 'alive', version: '1' }));
      return { app, apps: [app], nodes: members } as Reply;
    },
    deploy: async function* (request) {
      const { master } = request as { master: string };
      asked.push(master);
      yield { step: { title: 'start', node: master } } as Progress;
      if (master === 'node2') await during(nodes);
      app.master = master;
    },
  };
  const told = await Array.fromAsync(drill(calls, { app: 'shop' }, new AbortController().signal));
  const last = new Map(told.flatMap(({ step }) => (step ? [[step.id, step.state]] : [])));
  const load = told.findLast((each) => each.load)?.load as Load;
  const sum = (numbers: number[]) => numbers.reduce((all, each) => all + each, 0);
  return {
    asked,
    states: [...last].flat().join(' '),
    requests: sum(load.requests),
    failed: sum(load.failed),
    warnings: told.flatMap(({ warning }) => warning || []),
  };
}

test('a drill deploys, moves and moves back under load, and tells how requests fare', async () => {
  const { asked, states, requests, failed, warnings } = await drilled(async () => undefined);
  // Whether he may is asked before any request is sent.
  expect(asked).toEqual(['App', 'Nodes', 'Plan', 'node1', 'node2', 'node1']);
  expect(states).toBe('redeploy DONE there DONE back DONE');
  expect(requests).toBeGreaterThan(100);
  expect([failed, warnings]).toEqual([0, []]);
});

test('of requests that fail it says when and through which node', async () => {
  const { failed, warnings } = await drilled(async ([, node2]) => {
    if (!node2) return;
    node2.status = 503;
    const { seen } = node2;
    await vi.waitFor(() => expect(node2.seen).toBeGreaterThan(seen + 5), 10_000);
    node2.status = 200;
  });
  expect(failed).toBeGreaterThan(0);
  expect(warnings[0]).toMatch(
    /^A request through node2 \(https?, .+\) failed after \d+\.\d s: 503 instead of 200\.$/,
  );
});

test('its page shows a chart while it goes', async () => {
  const load = { span: 1_000, requests: [50, 50, 50], failed: [0, 2, 0], longest: [12, 900, 30] };
  const { page, go, named, says, errors } = await opened({
    run: async function* (method, request) {
      yield* madeUpOperation(method, request, async () => undefined);
      yield { load } as object;
    },
  });
  await go('#/app/shop_main.41111');
  await named('button', 'Drill').click();
  await says('covey drill shop_main.41111');
  await page.locator('dialog .steps li').wait();
  await page.locator('dialog button[type=submit]').click();
  await says('150 requests, 2 failed');
  await says('Requests: 50 per second');
  expect(await barriers(page)).toEqual([]);
  expect(errors).toEqual([]);
});
