import { z } from 'zod';
import type { Problem } from '../../lib/problem.ts';
import { type Results, snapshotsOf } from '../results.ts';
import type { ActionOptions, CoordinatorDeps, CoordinatorOptions } from './action.ts';

/** A deployment of an app on a node: a folder below the deploy root, and its compose project. */
export const deployment = { folder: z.string(), project: z.string() };

/** Those that a node has which is not the app's master, or that a deploy replaces; absent: all. */
export const services = z.array(z.string()).optional();

/** An action is plain data, which its `kind` tells from others. */
export type ActionSchema = z.ZodObject<{ kind: z.ZodLiteral<string> }>;

/** What is to be known of a kind besides how it is done. What does not hold is left out. */
interface Traits<A> {
  /**
   * It begins together with the step before it, without a write: to undo one that has never run
   * changes nothing, whatever had become of those before it.
   */
  light?: true;
  /** Where it fails after the commit it is not tried again: somebody else sees to it. */
  leftToOthers?: true;
  /** `starts`: from then on the app may run there, until it is undone. `leaves`: it does not. */
  app?: 'starts' | 'leaves';
  /** It is done before there is a plan too, and leaves something to undo. */
  beforePlan?: true;
  /** Whether it is undone though an earlier undo on its node has failed, or that is away. */
  undoneAlone?(action: A, node: string): boolean;
  /** Whether its result is snapshots that people want to know the names of. */
  names?(action: A): boolean;
  /** Returns the warnings in its result. `node` ran the step. */
  warnings?(result: unknown, node: string): Problem[];
  /** How much of volumes went to another node, by its result. */
  bytes?(result: unknown): number;
}

/** A kind of step that a node does. `run` and `undo` may be called twice without harm. */
export interface NodeKind<A, Deps = unknown> extends Traits<A> {
  by: 'node';
  /** Its result is plain data, which the journal keeps and later steps are filled in from. */
  run: (deps: Deps, action: A, options: ActionOptions) => Promise<unknown>;
  /** Undoes what `run` did, began or never did; resolves with what `remarksOf` reads. */
  undo: ((deps: Deps, action: A, result: unknown, options: ActionOptions) => Promise<unknown>) | null;
  /** Completes it when its turn comes. Undefined: it is left out. Errors: `failed`. */
  fill?(action: A, given: Given): A | undefined;
  /** An app can do without it: an older peer does not know it, and refuses it. */
  optional?: true;
}

/** A kind of step that the coordinator does itself. */
export interface CoordinatorKind<A> extends Traits<A> {
  by: 'coordinator';
  run(deps: CoordinatorDeps, action: A, options: CoordinatorOptions): Promise<void>;
  undo: ((deps: CoordinatorDeps, action: A, signal: AbortSignal) => Promise<void>) | null;
}

/** What is known only when the turn of a step comes. */
export interface Given {
  results: Results;
  /** For how long requests have waited, in milliseconds; undefined: they do not wait. */
  waited: number | undefined;
  /** For how long new ones are held back by both nodes, in ms; undefined: they are not. */
  heldFor: number | undefined;
  /** The operation, where the step is about another app. */
  landsFor: { app: string; fence: number } | undefined;
}

type Defined<S, K> = { schema: S } & K;

/** Defines a kind of step that runs on a node. The first parameter of `run` declares its needs. */
export function onNode<S extends ActionSchema, Deps>(
  kind: Defined<S, Omit<NodeKind<z.output<S>, Deps>, 'by'>>,
): Defined<S, NodeKind<z.output<S>, Deps>> {
  return { by: 'node', ...kind };
}

/** Defines a kind of step that the coordinator does itself. */
export function byCoordinator<S extends ActionSchema>(
  kind: Defined<S, Omit<CoordinatorKind<z.output<S>>, 'by'>>,
): Defined<S, CoordinatorKind<z.output<S>>> {
  return { by: 'coordinator', ...kind };
}

/** The `fill` of actions whose `snapshots` are those that the step `from` gives, if any. */
export function withSnapshots<A extends { from?: string | undefined }>(action: A, { results }: Given): A {
  return action.from ? { ...action, snapshots: snapshotsOf(results, action.from) } : action;
}
