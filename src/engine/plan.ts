import { z } from 'zod';
import { checksOf } from '../app/definition/checks.ts';
import type { AppRecord } from '../app/record.ts';
import type { Problem } from '../lib/problem.ts';
import type { actionSchema } from './actions/table.ts';

/** What is to be done, as plain data: one of the kinds. */
export type Action = z.output<typeof actionSchema>;
export type ActionKind = Action['kind'];

/** A step of a plan: what is done, and where. */
export interface Step {
  /** Unique in the plan, for example `build@node1`. */
  id: string;
  node: string;
  /** One line for people. */
  title: string;
  afterCommit: boolean;
  action: Action;
  /** The other app whose data it takes: that one's lock fences it, and nothing is undone. */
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
]);
export type OperationName = z.output<typeof operationName>;

/** An operation as data: it prints, it is streamed, it is undone from its end to its beginning. */
export interface Plan {
  readonly app: string;
  readonly operation: OperationName;
  readonly steps: readonly Readonly<Step>[];
  readonly warnings: readonly Problem[];
  /** Of a restore: the snapshots that it puts in place. */
  readonly restores?: readonly string[];
  /** Of a rollback: the deploy id of the release that it goes back to. */
  readonly target?: string;
  /** Of a rollback: the deploy id of the release that it goes back from. */
  readonly current?: string;
  readonly expected?: Expected;
  /** Of what commits a release: where what is kept of it gets the images and the data from. */
  readonly sources?: ReleaseSources;
}

/** What a move is expected to take; absent: not known. */
export interface Expected {
  /** Of volumes that go to the new master. */
  bytes?: number | undefined;
  /** For which requests wait, in milliseconds. */
  hold?: number | undefined;
}

export interface ReleaseSources {
  /** Step whose result is a `buildResult`. */
  images: string;
  /** What the former's volumes held: the step that gives a `snapshotResult`, or the snapshots. */
  data: { from: string; snapshots: Readonly<Record<string, string>> };
}

export type Steps = ReturnType<typeof newSteps>;

/** Steps in order; what comes after the commit is marked so. */
export function newSteps(coordinator: string) {
  const list: Step[] = [];
  let committed = false;
  /** Gives its id; `which` tells two of a kind on one node apart, `app` is whose data it takes. */
  const add = (node: string, title: string, action: Action, which?: string, app?: string): string => {
    const id = `${action.kind}${which ? `-${which}` : ''}@${node}`;
    if (list.some((step) => step.id === id)) throw new Error(`The plan has two steps with the ID ${id}.`);
    list.push({ id, node, title, afterCommit: committed, action, ...(app ? { app } : {}) });
    return id;
  };
  /** From here on the operation is finished, not undone; the record stays as it is. */
  const seal = (title: string): void => {
    add(coordinator, title, { kind: 'commit' });
    committed = true;
  };
  const acknowledge = (): void => {
    add(coordinator, 'wait until every node has updated its routes', { kind: 'acknowledge' });
  };
  return {
    list,
    add,
    /** The record changes. */
    commit: (title: string) => {
      seal(title);
      acknowledge();
    },
    seal,
    acknowledge,
  };
}

/** Registers what the record `now` wants in the place of `before`; undefined: nothing. */
export function registerAction(
  name: string,
  now: AppRecord | undefined,
  before: AppRecord | undefined,
): Action {
  const wanted = now && checksOf(now);
  const was = before && checksOf(before);
  return {
    kind: 'register',
    name,
    urls: wanted?.urls ?? null,
    definition: wanted?.definition ?? '',
    before: was?.urls ?? null,
    definitionBefore: was?.definition ?? '',
  };
}
