import type { Memory } from '../../cluster/memory.ts';
import { currentReportOf } from '../../cluster/node-reports.ts';
import type { StatusReason } from '../../cluster/status-reasons.ts';
import { recordOf } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import { type JournalEntry, readJournal, startedStepsOf } from '../../engine/journal.ts';
import type { Action, ActionKind } from '../../engine/plan.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import type { Problem } from '../../lib/problem.ts';

/** The operations that stop or replace containers, as named in an app's lock. A move is a deploy. */
const PLANNED_OPERATIONS: ReadonlySet<string> = new Set([
  'deploy',
  'destroy',
  'migrate',
  'rename',
  'restart',
  'restore',
  'rollback',
  'snapshot',
  'start',
  'stop',
]);

/** The problems that an operation causes by replacing some containers while the others serve. */
const CONTAINER_REASONS: ReadonlySet<string> = new Set<StatusReason>([
  'app-not-running',
  'container-failing',
  'service-down',
]);

/** The problems that an operation causes by interrupting the app. A late replica is never among them. */
const INTERRUPTION_REASONS: ReadonlySet<string> = new Set([
  ...CONTAINER_REASONS,
  ...([
    'failover-blocked',
    'quorum-at-risk',
    'quorum-lost',
    'quorum-no-leader',
    'replica-missing',
    'site-failing',
  ] satisfies StatusReason[]),
]);

const CONTAINER_STEPS: readonly ActionKind[] = ['beside', 'prepare', 'start', 'stop'];
const INTERRUPTING_STEPS: readonly ActionKind[] = [
  'adopt',
  'balance',
  'create',
  'fence',
  'halt',
  'hold',
  'maintenance',
  'restart',
  'resume',
  'script',
];

/** Status must respond even if Consul does not. */
const JOURNAL_TIMEOUT_MS = 1_000;

interface OperationDeps {
  memory: Pick<Memory, 'operation' | 'view'>;
  kv: Pick<Kv, 'get'>;
}

/**
 * Omits the problems that the started steps of an app's operation explain, because the operation reports
 * its own failure. It queries Consul only if an app has such a problem during an operation.
 */
export async function withoutExpectedProblems(
  problems: readonly Problem[],
  { memory, kv }: OperationDeps,
  nodes: readonly NodeStatus[],
  signal: AbortSignal,
): Promise<Problem[]> {
  const plannedOperationOf = (app: string): string | undefined => {
    const state = memory.operation(app);
    if (!state || !('running' in state) || !PLANNED_OPERATIONS.has(state.running.operation)) return undefined;
    // The lock outlasts a lost coordinator, and an app without its master has a real outage.
    const needed = [state.running.node, recordOf(memory.view(), app)?.master ?? state.running.node];
    const isAttended = needed.every((node) => currentReportOf(nodes, node) !== undefined);
    return isAttended ? state.running.operation : undefined;
  };
  const affected = problems.flatMap(({ app, reason }) =>
    app && INTERRUPTION_REASONS.has(reason) && plannedOperationOf(app) ? [app] : [],
  );
  const load = async (app: string) => [app, await loadExpectedReasons(kv, app, signal)] as const;
  const expected = new Map(await Promise.all([...new Set(affected)].map(load)));
  return problems
    .filter(({ app = '', reason }) => !expected.get(app)?.has(reason))
    .map((problem) => {
      const operation = problem.reason === 'replica-late' && plannedOperationOf(problem.app ?? '');
      if (!operation) return problem;
      const fix = `Replication may be waiting for the running ${operation}. If the replica is still late afterwards: ${problem.fix}`;
      return { ...problem, fix };
    });
}

async function loadExpectedReasons(
  kv: OperationDeps['kv'],
  app: string,
  signal: AbortSignal,
): Promise<ReadonlySet<string>> {
  try {
    const journal = await readJournal(
      kv,
      app,
      AbortSignal.any([signal, AbortSignal.timeout(JOURNAL_TIMEOUT_MS)]),
    );
    return journal ? expectedReasonsOf(journal.entry) : new Set();
  } catch {
    // Nothing shows that the operation explains a problem, and a slow Consul may be the cause of an outage.
    return new Set();
  }
}

function expectedReasonsOf(entry: JournalEntry): ReadonlySet<string> {
  // The nodes' reports lag behind a commit, and the steps that follow it are not marked as started.
  if (entry.committed) return INTERRUPTION_REASONS;
  const actions = startedStepsOf(entry).map(({ step }) => step.action);
  const isInterrupting = (action: Action) =>
    action.kind === 'stop' || action.kind === 'start'
      ? !action.partial
      : INTERRUPTING_STEPS.includes(action.kind);
  if (actions.some(isInterrupting)) return INTERRUPTION_REASONS;
  return actions.some(({ kind }) => CONTAINER_STEPS.includes(kind)) ? CONTAINER_REASONS : new Set();
}
