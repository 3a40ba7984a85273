import { z } from 'zod';
import type { Problem } from '../../lib/problem.ts';
import { type StepResults, snapshotsFromStep } from '../results.ts';
import type { ActionOptions, CoordinatorDeps, CoordinatorOptions } from './action.ts';

/** The fields that locate a release on a node: its directory and its Compose project. */
export const releaseLocationFields = { folder: z.string(), project: z.string() };

/**
 * The services that run on a node other than the master, or that a deploy replaces. Absent means
 * all.
 */
export const serviceSubsetSchema = z.array(z.string()).optional();

/** The schema of an action, which is plain data with a `kind` as its discriminator. */
export type ActionSchema = z.ZodObject<{ kind: z.ZodLiteral<string> }>;

/** Optional properties of a step kind that tell the engine how to treat it. */
interface Traits<A> {
  /**
   * The journal marks the step as started together with the previous step, which saves a write.
   * Undoing the step must be harmless if it never ran, whatever happened to the earlier steps.
   */
  light?: true;
  /** The step is not retried if it fails after the commit, because another mechanism catches up. */
  leftToOthers?: true;
  /** After the commit, an operation that needs the lock may cancel this slow step. Requires `leftToOthers`. */
  givesWay?: true;
  /**
   * With `starts`, the app may run on the node from this step until its undo. With `leaves`, it no
   * longer runs there.
   */
  app?: 'starts' | 'leaves';
  /** The step also runs before a plan exists, and leaves something to undo. */
  beforePlan?: true;
  /** Returns whether to undo the step even if its node is unreachable or an earlier undo failed. */
  undoneAlone?(action: A, node: string): boolean;
  /** Returns whether the names of the snapshots in the step's result are shown to the user. */
  names?(action: A): boolean;
  /** Returns the warnings in the step's result. `node` is the node that ran it. */
  warnings?(result: unknown, node: string): Problem[];
  /** Returns the bytes of volume data sent to another node, according to the step's result. */
  bytes?(result: unknown): number;
}

/** A step kind that runs on a node. `run` and `undo` must be idempotent. */
export interface NodeStepKind<A, Deps = unknown> extends Traits<A> {
  by: 'node';
  /** Returns plain data, which is stored in the journal and used to fill in later steps. */
  run: (deps: Deps, action: A, options: ActionOptions) => Promise<unknown>;
  /**
   * Reverts `run`, whether it finished, failed midway or never started. May return remarks for
   * `undoRemarksOf`.
   */
  undo: ((deps: Deps, action: A, result: unknown, options: ActionOptions) => Promise<unknown>) | null;
  /** Completes the action just before it runs. Returns undefined to skip it. Errors: `failed`. */
  fill?(action: A, given: FillContext): A | undefined;
  /** Completes the action before its undo. `results` include those of the steps that are undone. */
  fillUndo?(action: A, results: StepResults): A;
  /** The step loads the fetched source and does not change it. See `withSourceCache`. */
  loadsSource?: true;
  /** The step leaves nothing to undo, so an undo does not wait for its node, which may be down. */
  skipsUndo?: true;
}

/** A step kind that runs on the coordinator. */
export interface CoordinatorStepKind<A> extends Traits<A> {
  by: 'coordinator';
  run(deps: CoordinatorDeps, action: A, options: CoordinatorOptions): Promise<unknown>;
  undo: ((deps: CoordinatorDeps, action: A, signal: AbortSignal) => Promise<void>) | null;
}

/** The information that is available only when a step is about to run. */
export interface FillContext {
  results: StepResults;
  /** How long requests have been held, in milliseconds. Undefined if there is no hold. */
  waited: number | undefined;
  /** How long both nodes have been holding new requests, in ms. Undefined if there is no hold. */
  heldFor: number | undefined;
  /** The app's usual startup time in ms, if the hold was extended for it. */
  startup?: number | undefined;
  /** The operation's own app and fencing number, if the step works on another app. */
  landsFor: { app: string; fence: number } | undefined;
}

type WithSchema<S, K> = { schema: S } & K;

/**
 * Defines a step kind that runs on a node. `run` declares the dependencies in its first parameter.
 */
export function defineNodeStep<S extends ActionSchema, Deps>(
  kind: WithSchema<S, Omit<NodeStepKind<z.output<S>, Deps>, 'by'>>,
): WithSchema<S, NodeStepKind<z.output<S>, Deps>> {
  return { by: 'node', ...kind };
}

/** Defines a step kind that runs on the coordinator. */
export function defineCoordinatorStep<S extends ActionSchema>(
  kind: WithSchema<S, Omit<CoordinatorStepKind<z.output<S>>, 'by'>>,
): WithSchema<S, CoordinatorStepKind<z.output<S>>> {
  return { by: 'coordinator', ...kind };
}

/** A `fill` function that copies `snapshots` from the result of the step `from`, if that is set. */
export function fillSnapshots<A extends { from?: string | undefined }>(
  action: A,
  { results }: FillContext,
): A {
  return action.from ? { ...action, snapshots: snapshotsFromStep(results, action.from) } : action;
}
