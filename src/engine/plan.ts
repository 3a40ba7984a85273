import { z } from 'zod';
import type { ServiceChange } from '../app/changes/service-change.ts';
import { appChecksOf } from '../app/definition/checks.ts';
import type { Entrance } from '../app/entrances/entrance.ts';
import type { AppRecord } from '../app/record.ts';
import type { UndecidedLabel } from '../app/settings/routes/labels/undecided.ts';
import type { AppSummary } from '../app/settings/summary.ts';
import type { FailoverSettings } from '../generated/covey/v1/FailoverSettings.ts';
import type { HostDns } from '../generated/covey/v1/HostDns.ts';
import type { Problem } from '../lib/problem.ts';
import type { SettingChange } from '../lib/setting-changes.ts';
import type { actionSchema } from './actions/table.ts';

/** The work of a step, as plain data. Its `kind` selects the implementation. */
export type Action = z.output<typeof actionSchema>;
export type ActionKind = Action['kind'];

/** A step of a plan: an action and the node that runs it. */
export interface Step {
  /** Unique in the plan, for example `build@node1`. */
  id: string;
  node: string;
  /** A one-line description for users. */
  title: string;
  afterCommit: boolean;
  action: Action;
  /**
   * Set if the step reads another app's data. That app's lock fences the step, and it is never
   * undone.
   */
  app?: string | undefined;
}

export const operationName = z.enum([
  'deploy',
  'destroy',
  'snapshot',
  'restore',
  'clone',
  'migrate',
  'rollback',
  'rename',
  'protect',
  'unprotect',
  'link',
  'unlink',
  'configure',
  'stop',
  'start',
  'restart',
]);
export type OperationName = z.output<typeof operationName>;

/** An operation as data, so that it can be printed, streamed, and undone in reverse order. */
export interface Plan {
  readonly app: string;
  readonly operation: OperationName;
  /** The operation in the user's terms, if `operation` is too general. */
  readonly purpose?: 'move' | 'failover' | 'replica';
  /** For a move or a failover. */
  readonly newMaster?: string;
  /** For a new release: its commit, and that of the running release. */
  readonly commit?: string | undefined;
  readonly runningCommit?: string | undefined;
  readonly steps: readonly Readonly<Step>[];
  readonly warnings: readonly Problem[];
  /** Groups of consecutive steps, by ID, in which a node does not wait for the steps of other nodes. */
  readonly parallel?: readonly (readonly string[])[];
  /** For a restore: the snapshots that it restores. */
  readonly restores?: readonly string[];
  /** For a rollback: the deploy ID of the target release. */
  readonly target?: string;
  /** For a rollback: the deploy ID of the current release. */
  readonly current?: string;
  readonly expected?: MoveEstimate;
  /** Set by the engine: the differences in the app's settings. */
  readonly changes?: readonly SettingChange[];
  /** Set by the engine if the plan commits a record. `before` is empty for a new app. */
  readonly entrances?: { readonly before: readonly Entrance[]; readonly after: readonly Entrance[] };
  /** For a new release of an app with settings on its master: the effect on each service. */
  readonly services?: readonly (ServiceChange & { startFirst: boolean })[] | undefined;
  /** Set together with `services`: whether an undo restores the volumes. */
  readonly restoresData?: boolean;
  /** The services for which `--start-first` would avoid the hold of this plan. */
  readonly startFirstCandidates?: readonly string[];
  /** For a release of an app with settings. */
  readonly summary?: AppSummary &
    Pick<AppRecord, 'master' | 'slave'> & {
      failover: FailoverSettings;
      dns?: HostDns[];
      undecidedLabels?: UndecidedLabel[];
    };
  /**
   * For a plan that commits a release: the sources of the images and snapshots in the release list.
   */
  readonly sources?: ReleaseSources;
}

/** Estimates for a move. A value is absent if it is unknown. */
export interface MoveEstimate {
  /** The amount of volume data to send to the new master. */
  bytes?: number | undefined;
  /** How long requests will be held, in milliseconds. */
  hold?: number | undefined;
}

export interface ReleaseSources {
  /** The ID of the step whose result is a `buildResult`. */
  images: string;
  /**
   * The previous release's data: the ID of a step with a `snapshotResult`, or the snapshots
   * themselves.
   */
  data: { from: string; snapshots: Readonly<Record<string, string>> };
}

export type PlanBuilder = ReturnType<typeof createPlanBuilder>;

/** Returns a builder that collects steps in order, and marks those that follow the commit. */
export function createPlanBuilder(coordinator: string) {
  const list: Step[] = [];
  const parallel: string[][] = [];
  let committed = false;
  /**
   * Adds a step and returns its ID. `suffix` distinguishes steps of the same kind on one node, and
   * `app` names the source app whose data the step reads.
   */
  const add = (node: string, title: string, action: Action, suffix?: string, app?: string): string => {
    const id = `${action.kind}${suffix ? `-${suffix}` : ''}@${node}`;
    if (list.some((step) => step.id === id)) throw new Error(`The plan has two steps with the ID ${id}.`);
    list.push({ id, node, title, afterCommit: committed, action, ...(app ? { app } : {}) });
    return id;
  };
  /**
   * Adds the commit alone, for operations that keep the record. After it, recovery finishes the
   * operation instead of undoing it.
   */
  const seal = (title: string): void => {
    add(coordinator, title, { kind: 'commit' });
    committed = true;
  };
  const acknowledge = (): void => {
    add(coordinator, 'wait until every node has updated its routes', { kind: 'acknowledge' });
  };
  return {
    list,
    parallel,
    add,
    /** Makes a group of `Plan.parallel` from the steps that `addSteps` adds. */
    inParallel: <T>(addSteps: () => T): T => {
      const first = list.length;
      const result = addSteps();
      parallel.push(list.slice(first).map(({ id }) => id));
      return result;
    },
    /** Adds the commit of a changed record, and the wait for all nodes to apply it. */
    commit: (title: string) => {
      seal(title);
      acknowledge();
    },
    seal,
    acknowledge,
  };
}

/**
 * Returns the action that replaces the Consul health checks of `before` with those of `next`. An
 * undefined record has no checks.
 */
export function registerAction(
  name: string,
  next: AppRecord | undefined,
  before: AppRecord | undefined,
): Action {
  const checks = next && appChecksOf(next);
  const previousChecks = before && appChecksOf(before);
  return {
    kind: 'register',
    name,
    urls: checks?.urls ?? null,
    definition: checks?.definition ?? '',
    before: previousChecks?.urls ?? null,
    definitionBefore: previousChecks?.definition ?? '',
  };
}
