import { createAppFilter } from '../../../cluster/app-queries.ts';
import type { NodeGossip } from '../../../cluster/node-gossip.ts';
import { type ClusterView, type RecordedApp, recordedAppsIn } from '../../../cluster/view.ts';
import { type Check, combineAppFindings, errorFinding } from '../../../lib/check.ts';
import { HOUR_MS, MINUTE_MS } from '../../../lib/durations.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { singleLine } from '../../../lib/output-block.ts';
import { pollFor } from '../../../lib/retry.ts';
import { publishedFactsOf } from '../../../observed/node-facts.ts';
import type { JobKind, ScheduledJob } from '../../job.ts';
import { fetchHistory, type HistoryFetchDeps } from './fetch-history.ts';
import type { PastSnapshots } from './past-snapshots.ts';

interface HistoryJobDeps extends HistoryFetchDeps {
  past: PastSnapshots;
  gossip: Pick<NodeGossip, 'states' | 'members' | 'consulHasLeader'>;
  insecure: boolean;
}

/** The live nodes that report snapshots of an app, and a text that changes with their snapshots. */
interface ReportedHistory {
  nodes: string[];
  summary: string;
}

/** An app's last successful run. Times are values of `performance.now()`. */
interface LastRun {
  at: number;
  /** The index of the app's record. */
  index: number;
  summary: string;
  /** When all nodes are queried again. */
  surveyAt: number;
}

const GOSSIP_POLL_INTERVAL_MS = 3_000;

/** The snapshots of an app with a short replication interval change all the time. */
const MIN_RUN_INTERVAL_MS = 10_000;

/** Gossip omits most volumes that an app no longer declares, so all nodes are queried this often. */
const SURVEY_INTERVAL_MS = HOUR_MS;

/** The same after a live node has not responded. */
const SURVEY_RETRY_MS = MINUTE_MS;

const RETRY_MS = { first: 3_000, longest: 10 * MINUTE_MS };

/** A single failure is only logged, because a node may just have gone down. */
const REPORTED_AFTER_FAILURES = 3;

const FAILURE_HINT =
  'covey retries automatically. Run `covey node doctor --all` to check the nodes and their disks.';

/**
 * Fetches the retained snapshots that this node lacks as an app's master or slave. A job runs when
 * gossip shows that the app's snapshots have changed. `check` reports the apps whose job keeps failing.
 */
export function historyJobs(deps: HistoryJobDeps): JobKind & { check: Check } {
  const { node, gossip, past, insecure } = deps;
  const lastRuns = new Map<string, LastRun>();
  const failures = new Map<string, { count: number; message: string }>();
  let reported = new Map<string, ReportedHistory>();
  let apps: readonly RecordedApp[] | undefined;
  const localApps = createAppFilter(
    ({ record }) => !insecure && !record.importing && [record.master, record.slave].includes(node),
  );

  const reportOf = (app: string): ReportedHistory => reported.get(app) ?? { nodes: [], summary: '' };

  function dueAt({ name, index }: RecordedApp): number {
    const last = lastRuns.get(name);
    if (last?.index !== index) return 0;
    const isChanged = last.summary !== reportOf(name).summary;
    const uptime = isChanged ? last.at + MIN_RUN_INTERVAL_MS : last.surveyAt;
    return Date.now() + uptime - performance.now();
  }

  async function run(
    app: RecordedApp,
    view: ClusterView,
    signal: AbortSignal,
  ): ReturnType<ScheduledJob['run']> {
    const { name, index } = app;
    const at = performance.now();
    const { nodes, summary } = reportOf(name);
    const last = lastRuns.get(name);
    const recent = last?.index === index && at < last.surveyAt ? last : undefined;
    const others = recordedAppsIn(view).filter((each) => each.name !== name);
    try {
      const { isFinished, haveAllResponded } = await fetchHistory(
        deps,
        { app, others, nodes: recent && nodes },
        signal,
      );
      if (!isFinished) return 'soon';
      failures.delete(name);
      const surveyAt = haveAllResponded
        ? (recent?.surveyAt ?? at + SURVEY_INTERVAL_MS)
        : at + SURVEY_RETRY_MS;
      lastRuns.set(name, { at, index, summary, surveyAt });
      return 'done';
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (code === 'locked' || code === 'cancelled') return 'soon';
      // An outage of Consul is its own problem, and a long back-off would outlast it.
      if (code === 'unavailable' && !gossip.consulHasLeader()) return 'soon';
      failures.set(name, { count: (failures.get(name)?.count ?? 0) + 1, message: singleLine(message) });
      throw thrown;
    }
  }

  async function forgetOtherApps(local: readonly RecordedApp[]): Promise<void> {
    const names = new Set(local.map(({ name }) => name));
    for (const byApp of [lastRuns, failures])
      for (const name of byApp.keys()) if (!names.has(name)) byApp.delete(name);
    await past.retain([...names]);
  }

  return {
    name: 'history copy',
    hasOwnProblem: true,
    failure: "Cannot fetch the app's earlier snapshots",
    concurrency: 2,
    async *changes(signal) {
      function findChange(): true | undefined {
        const before = reported;
        reported = reportedHistories(gossip);
        return (
          apps?.some(({ name }) => reported.get(name)?.summary !== before.get(name)?.summary) || undefined
        );
      }
      while (await pollFor(findChange, { intervalMs: GOSSIP_POLL_INTERVAL_MS }, signal)) yield;
    },
    jobs: async (view) => {
      const local = localApps(view);
      if (local !== apps) await forgetOtherApps(local);
      apps = local;
      return apps
        .filter(({ name, record }) => record.volumes.length > 0 || reported.has(name))
        .map((app) => ({
          key: app.name,
          subject: { app: app.name },
          version: app.index,
          due: dueAt(app),
          retry: RETRY_MS,
          run: (signal) => run(app, view, signal),
        }));
    },
    check: {
      name: 'snapshot history',
      hint: FAILURE_HINT,
      run: async () => {
        const findings = [...failures]
          .filter(([, { count }]) => count >= REPORTED_AFTER_FAILURES)
          .map(([app, { message }]) => ({
            ...errorFinding(
              `Some retained snapshots of ${app} cannot be copied to ${node}: ${message}`,
              FAILURE_HINT,
            ),
            app,
            reason: 'history-not-copied' as const,
          }));
        return combineAppFindings(findings, 'no failed copies');
      },
    },
  };
}

function reportedHistories(gossip: HistoryJobDeps['gossip']): Map<string, ReportedHistory> {
  const facts = (gossip.members() ?? []).flatMap(({ name: node, state }) => {
    const published = state === 'alive' ? gossip.states().get(node) : undefined;
    const volumes = published ? publishedFactsOf(published).volumes : [];
    return volumes.map(({ app, volume, snapshots, newest }) => ({
      app,
      node,
      text: `${node} ${volume} ${snapshots} ${newest}`,
    }));
  });
  return new Map(
    [...Map.groupBy(facts, ({ app }) => app)].map(([app, own]) => [
      app,
      {
        nodes: own.map(({ node }) => node),
        summary: own
          .map(({ text }) => text)
          .sort()
          .join('\n'),
      },
    ]),
  );
}
