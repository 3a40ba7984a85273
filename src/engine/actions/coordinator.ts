import { z } from 'zod';
import { byCoordinator } from './kind.ts';

/**
 * Lets requests wait on the node `to`, not on the step's, which serves them. Undo: lets them go on
 * to the step's node, which has the old release again by then.
 */
export const hold = byCoordinator({
  schema: z.object({
    kind: z.literal('hold'),
    to: z.string(),
    /** How much longer than `cutover.hold` they may wait for a slow stop, in seconds. */
    longer: z.int().positive().optional(),
  }),
  run: ({ hold }, { to: node, longer }, { step, signal }) =>
    hold({ node, from: step.node, ...(longer && { longer }) }, signal),
  undo: ({ giveBack }, _action, signal) => giveBack(signal),
  // Where requests wait on another node than the one that served them, they need not wait for the
  // undo of its other steps: none of those changes data. Where the app stays they must, since a
  // snapshot that is put back later would take what visitors have written.
  undoneAlone: ({ to }, node) => to !== node,
});

/**
 * Puts the app into maintenance, unless it is in it, or ends what that operation has begun. Undo:
 * ends it. Done on behalf of the node whose undo must come first.
 */
export const maintenance = byCoordinator({
  schema: z.object({ kind: z.literal('maintenance'), on: z.boolean(), operation: z.string() }),
  run: ({ maintained }, { on, operation }, { signal }) => maintained(operation)[on ? 'begin' : 'end'](signal),
  undo: ({ maintained }, { operation }, signal) => maintained(operation).end(signal),
});

/**
 * Takes the lease of a lost master, if it was not renewed since: its peer can't renew it any more,
 * and finds when it is back that it is not to run what it had.
 */
export const fence = byCoordinator({
  schema: z.object({
    kind: z.literal('fence'),
    /** Node whose lease it is. */
    holder: z.string(),
    /** Life of its peer, and which renewal of that one was the last. */
    incarnation: z.string(),
    counter: z.number(),
    /** When the master has stopped all, by the coordinator's clock `whileAwake`: it is awaited. */
    notBefore: z.number(),
  }),
  run: ({ takeLease }, lease, { signal }) => takeLease(lease, signal),
  undo: null,
});
export type FenceAction = z.output<typeof fence.schema>;

/** Gives back the lock of another app, whose data this operation has taken. */
export const unlock = byCoordinator({
  schema: z.object({ kind: z.literal('unlock'), app: z.string() }),
  run: ({ unlock }) => unlock(),
  undo: null,
});

/** Compare-and-set of the record, if the operation changes it, and of the journal. */
export const commit = byCoordinator({
  schema: z.object({ kind: z.literal('commit') }),
  run: ({ commit }, _action, options) => commit(options),
  undo: null, // one that failed changed nothing
});

/** Waits until every live node serves the new generation. */
export const acknowledge = byCoordinator({
  schema: z.object({ kind: z.literal('acknowledge') }),
  run: ({ acknowledge }, _action, { signal }) => acknowledge(signal),
  undo: null,
  leftToOthers: true, // nodes that are silent follow the record when they can
});
