import { z } from 'zod';
import { openDrillLanes } from '../drill/lanes.ts';
import type { DrillSample } from '../drill/report.ts';
import { drillSiteUrl } from '../drill/sites.ts';
import type { App__Output as App } from '../generated/covey/v1/App.ts';
import type { AppReply__Output as AppReply } from '../generated/covey/v1/AppReply.ts';
import type { AppsReply__Output as AppsReply } from '../generated/covey/v1/AppsReply.ts';
import type { NodesReply__Output as NodesReply } from '../generated/covey/v1/NodesReply.ts';
import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import { sleep } from '../lib/sleep.ts';
import { createWarning } from '../lib/warnings.ts';
import type { ClusterCalls } from './calls.ts';
import { DEFAULT_DRILL_RATE, type Drill, drillSitesOf, drillTargetsOf, planDrill } from './drill-plan.ts';
import { type DrillDriver, moveBackAfterDrill, runDrill } from './drill-run.ts';
import { warningAsProgress, workflowPlan } from './warnings.ts';

/** The interval between progress updates, and the initial width of a bucket. */
const UPDATE_INTERVAL_MS = 1_000;

/** If a series would have more buckets than this, their width is doubled. */
const MAX_BUCKETS = 240;

const drillRequestSchema = z.object({ app: z.string().min(1) });

/** Request statistics over time, in buckets of `span` milliseconds. It is sent to the browser. */
export interface DrillLoadSeries {
  span: number;
  requests: number[];
  failed: number[];
  /** The longest wait of the requests that started in each bucket, in milliseconds. */
  longest: number[];
}

/** Returns the series with one more request added. */
export function addDrillSample(
  load: DrillLoadSeries,
  sample: Pick<DrillSample, 'at' | 'wait' | 'problem'>,
): DrillLoadSeries {
  const { at, wait, problem } = sample;
  const index = Math.floor(at / load.span);
  if (index >= MAX_BUCKETS) return addDrillSample(mergeBuckets(load), sample);
  const grown = (numbers: readonly number[]) =>
    Array.from({ length: Math.max(numbers.length, index + 1) }, (_, each) => numbers[each] ?? 0);
  const [requests, failed, longest] = [grown(load.requests), grown(load.failed), grown(load.longest)];
  requests[index] = (requests[index] ?? 0) + 1;
  failed[index] = (failed[index] ?? 0) + (problem === undefined ? 0 : 1);
  longest[index] = Math.max(longest[index] ?? 0, Math.round(wait));
  return { span: load.span, requests, failed, longest };
}

function mergeBuckets({ span, requests, failed, longest }: DrillLoadSeries): DrillLoadSeries {
  const pairs = (numbers: readonly number[], join: (a: number, b: number) => number) =>
    numbers.flatMap((each, index) => (index % 2 === 0 ? [join(each, numbers[index + 1] ?? 0)] : []));
  const add = (a: number, b: number) => a + b;
  return {
    span: span * 2,
    requests: pairs(requests, add),
    failed: pairs(failed, add),
    longest: pairs(longest, Math.max),
  };
}

/**
 * Plans a drill as an operation. It also checks that the user may deploy, before any load is sent.
 */
export async function planDrillOperation(
  { call }: Pick<ClusterCalls, 'call'>,
  request: object,
  signal: AbortSignal,
) {
  const { app: name } = drillRequestSchema.parse(request);
  const [{ app }, { nodes }] = await Promise.all([
    call<AppReply & { app: App }>('App', { app: name }, signal),
    call<NodesReply>('Nodes', {}, signal),
  ]);
  const sites = drillSitesOf(app, undefined);
  const { repo, branch } = app;
  await call('Plan', { deploy: { repo, branch, sameCommit: true } }, signal);
  const drill: Drill = {
    app: name,
    sites: sites.map(drillSiteUrl),
    rate: DEFAULT_DRILL_RATE,
    failures: [],
    ...planDrill(app, { to: '', redeployOnly: false }, nodes),
  };
  const titles = { redeploy: 'redeploy the app', there: 'move the app', back: 'move the app back' };
  const steps = drill.phases.map(({ phase, master }) => ({
    id: phase,
    node: master,
    title: titles[phase],
    afterCommit: false,
  }));
  const message = `The drill sends ${DEFAULT_DRILL_RATE} requests per second to ${drill.sites.join(' and ')}, through every node.`;
  const warning = createWarning('drill-load', { app: name, message });
  const plan = workflowPlan({ app: name, operation: 'drill', steps }, [warning]);
  return { plan, drill, app, targets: drillTargetsOf(drill, sites, nodes) };
}

/** Runs a drill like `covey debug drill`, and yields its progress and request statistics every second. */
export async function* runDrillOperation(
  calls: ClusterCalls,
  request: object,
  signal: AbortSignal,
): AsyncGenerator<Progress & { load?: DrillLoadSeries }> {
  const { plan, drill, app, targets } = await planDrillOperation(calls, request, signal);
  yield { plan } as Progress;
  const lanes = await openDrillLanes(targets, { signal });
  let load: DrillLoadSeries = { span: UPDATE_INTERVAL_MS, requests: [], failed: [], longest: [] };
  let detail = '';
  let current = '';
  const driver: DrillDriver = {
    signal,
    deploy: async (deployRequest) => {
      let sent = 0;
      for await (const { step, outcome } of calls.deploy(deployRequest, signal)) {
        if (step) detail = `${step.title} on ${step.node}`;
        sent = outcome?.sentBytes ?? sent;
      }
      return sent;
    },
    master: async () => {
      const { apps } = await calls.call<AppsReply>('Apps', {}, signal);
      return apps.find(({ name }) => name === app.name)?.master ?? '';
    },
    onPhase: ({ phase }) => {
      current = phase;
    },
    onSample: (sample) => {
      load = addDrillSample(load, sample);
    },
  };
  const stepUpdates = () =>
    drill.phases.flatMap(({ phase, master, state }) => {
      const isRunning = phase === current && !isFinished;
      if (state === 'planned' && !isRunning) return [];
      const stepState = isRunning ? 'RUNNING' : state === 'done' ? 'DONE' : 'FAILED';
      const { title = '' } = plan.steps.find(({ id }) => id === phase) ?? {};
      const step = { id: phase, node: master, title, state: stepState, detail: isRunning ? detail : '' };
      return [{ step } as Progress];
    });
  let isFinished = false;
  const running = runDrill(drill, { app, lanes, driver }).finally(() => {
    isFinished = true;
  });
  while (!isFinished) {
    await Promise.race([running, sleep(UPDATE_INTERVAL_MS)]); // The delay is the update interval.
    yield* stepUpdates();
    yield { load } as Progress & { load: DrillLoadSeries };
  }
  const failure = await running;
  for (const { atMs, node, way, problem } of drill.failures) {
    const message = `A request through ${node} (${way}) failed after ${(atMs / 1000).toFixed(1)} s: ${problem}.`;
    yield warningAsProgress(drill.app, createWarning('drill-request-failed', { node, message }));
  }
  if (failure) throw await moveBackAfterDrill(drill, app, failure, driver);
}
