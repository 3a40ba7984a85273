import type { ExistingRecord } from '../../../cluster/records.ts';
import { type ClusterView, recordedAppsIn } from '../../../cluster/view.ts';
import type { Kv } from '../../../consul/kv.ts';
import { describeLockHolder } from '../../../consul/lock-holder.ts';
import type { Action } from '../../../engine/plan.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { readAppLock } from './admission.ts';
import type { TemporaryContainer, TemporaryContainers } from './temporary-containers.ts';

/** Each container has its service's limits. This bounds what a tenant can use beyond the quota. */
const MAX_RUNS_PER_TENANT = 2;

/** The steps that stop or replace an app's containers, or replace its data. */
const REPLACING_STEPS: readonly string[] = ['prepare', 'stop', 'start', 'beside', 'restore', 'adopt'];

/**
 * In these operations, a snapshot or a transfer may be the last one, even without a `stop` step.
 */
const REPLACING_OPERATIONS = ['deploy', 'rollback', 'restore', 'rename', 'destroy'];
const COPYING_STEPS: readonly string[] = ['snapshot', 'send'];

const TERMINATED_HINT = 'Check the effects of the command before you run it again.';

interface Run {
  app: string;
  container: TemporaryContainer;
  /** The record with which the run was admitted. */
  admitted?: ExistingRecord;
}

interface RegisteredRun extends AsyncDisposable {
  container: TemporaryContainer;
  /** @throws CoveyError `refused` if the app's tenant has too many runs on this node */
  admit(existing: ExistingRecord): void;
}

/** The one-off containers on this node. They are removed before their app's data is given up. */
export interface ActiveRuns {
  /** Registers a run. Disposing of the result removes its container. */
  register(app: string, namePrefix: string, signal: AbortSignal): RegisteredRun;
  /** Terminates the app's runs if the step requires it. Fails if a container cannot be removed. */
  beforeStep(app: string, action: Pick<Action, 'kind'>, signal: AbortSignal): Promise<void>;
  /** Terminates the runs of apps that have failed over, which involves no step on this node. */
  terminateMoved(view: ClusterView | undefined): void;
}

export function createActiveRuns(deps: {
  node: string;
  kv: Pick<Kv, 'get'>;
  temporary: TemporaryContainers;
}): ActiveRuns {
  const { node, kv, temporary } = deps;
  const runs = new Set<Run>();
  const runsOf = (app: string) => [...runs].filter((run) => run.app === app);

  function assertBelowTenantLimit({ record: { owner } }: ExistingRecord): void {
    const running = [...runs].filter(({ admitted }) => admitted?.record.owner === owner).length;
    if (!owner || running < MAX_RUNS_PER_TENANT) return;
    throw new CoveyError(
      'refused',
      `The apps of the tenant ${owner} already have ${running} one-off containers on ${node}, which is the limit.`,
      { hint: 'Wait until another `covey run` has finished.' },
    );
  }

  async function terminateForStep(app: string, isReplacing: boolean, signal: AbortSignal): Promise<void> {
    const holder = (await readAppLock(kv, app, signal))?.holder;
    if (!isReplacing && !REPLACING_OPERATIONS.includes(holder?.operation ?? '')) return;
    const cause = holder ? `is ${describeLockHolder(holder)}` : 'is being changed by an operation';
    const reason = new CoveyError('locked', `The command was terminated, because ${app} ${cause}.`, {
      hint: TERMINATED_HINT,
    });
    await Promise.all(runsOf(app).map(({ container }) => container.remove(reason)));
  }

  return {
    register(app, namePrefix, signal) {
      const run: Run = { app, container: temporary.reserve(namePrefix, signal) };
      runs.add(run);
      return {
        container: run.container,
        admit: (existing) => {
          assertBelowTenantLimit(existing);
          run.admitted = existing;
        },
        async [Symbol.asyncDispose]() {
          await run.container.remove();
          runs.delete(run);
        },
      };
    },

    async beforeStep(app, { kind }, signal) {
      const isReplacing = REPLACING_STEPS.includes(kind);
      if (!isReplacing && !COPYING_STEPS.includes(kind)) return;
      if (runsOf(app).length > 0) await terminateForStep(app, isReplacing, signal);
      if (temporary.mayHaveLeftovers()) await temporary.removeLeftovers();
    },

    terminateMoved(view) {
      if (view === undefined) return;
      for (const { app, admitted, container } of runs) {
        const current = recordedAppsIn(view).find(({ name }) => name === app);
        // The view may be older than the record that was read from Consul's leader.
        if (!admitted || !current || current.index <= admitted.index || current.record.master === node)
          continue;
        const message = `The command was terminated, because ${app} has moved to ${current.record.master}.`;
        void container.remove(new CoveyError('locked', message, { hint: TERMINATED_HINT }));
      }
    },
  };
}
