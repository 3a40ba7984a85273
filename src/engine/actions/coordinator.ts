import { z } from 'zod';
import { upstreamSchema } from '../../app/entrances/upstreams.ts';
import { defineCoordinatorStep } from './kind.ts';

/**
 * Holds requests on the node `to`, instead of sending them to the step's node, which serves them
 * now. Undo: releases them to the step's node, which runs the previous release again by then.
 * Result: that of the step `baseline`, which runs first so that no request waits for it.
 */
export const holdStep = defineCoordinatorStep({
  schema: z.object({
    kind: z.literal('hold'),
    to: z.string(),
    /** The seconds to add to `cutover.hold` for containers that stop slowly. */
    longer: z.int().positive().optional(),
    /** Set for a running app with settings. Its hold also adapts to its usual startup time. */
    running: z.object({ project: z.string(), sites: z.array(upstreamSchema) }).optional(),
    /** See `Hold.next`. */
    next: z.string().optional(),
    /** See `HoldRequest.isDown`. */
    isDown: z.boolean().optional(),
    /** See `HoldRequest.hasNewLinks`. */
    hasNewLinks: z.boolean().optional(),
  }),
  run: async (
    { hold, measureBaseline },
    { to: node, longer, running, next, isDown, hasNewLinks },
    { step, signal },
  ) => {
    const result = running && (await measureBaseline(step.node, running, signal));
    await hold(
      { node, from: step.node, longer, next, isDown, hasNewLinks, isAdaptive: running !== undefined },
      signal,
    );
    return result;
  },
  undo: ({ releaseHold }, _action, signal) => releaseHold(signal),
  // In a move, requests are held on another node, and need not wait for the undo of the old
  // master's other steps, because none of those changes data. If the app stays on its node they
  // must wait, because restoring a snapshot afterwards would discard the clients' writes. The
  // requests for an app that was down never continue to the containers that the undo removes.
  undoneAlone: ({ to, isDown = false }, node) => isDown || to !== node,
});

/**
 * Starts maintenance unless the app is already in maintenance, or ends the maintenance that
 * `operation` started. Undo: ends it. The step's node is the one whose undo must finish first.
 */
export const maintenanceStep = defineCoordinatorStep({
  schema: z.object({ kind: z.literal('maintenance'), on: z.boolean(), operation: z.string() }),
  run: ({ maintenanceOf }, { on, operation }, { signal }) =>
    maintenanceOf(operation)[on ? 'begin' : 'end'](signal),
  undo: ({ maintenanceOf }, { operation }, signal) => maintenanceOf(operation).end(signal),
});

/**
 * Revokes the lease of a lost master, unless it was renewed in the meantime. The master's peer can
 * then no longer renew it, and learns on its return that it must not run its apps.
 */
export const fenceStep = defineCoordinatorStep({
  schema: z.object({
    kind: z.literal('fence'),
    /** The node that holds the lease. */
    holder: z.string(),
    /** The run of the holder's peer, and the number of the last renewal in that run. */
    incarnation: z.string(),
    counter: z.number(),
    /**
     * The time on the coordinator's `whileAwakeClock` clock by which the master has stopped its apps.
     * The step waits until then.
     */
    notBefore: z.number(),
  }),
  run: ({ acquireLease }, lease, { signal }) => acquireLease(lease, signal),
  undo: null,
});
export type FenceAction = z.output<typeof fenceStep.schema>;

/** Releases the lock of another app, whose data this operation has copied. */
export const unlockStep = defineCoordinatorStep({
  schema: z.object({ kind: z.literal('unlock'), app: z.string() }),
  run: ({ unlock }) => unlock(),
  undo: null,
});

/** Updates the journal, and the record if the operation changes it, with compare-and-set. */
export const commitStep = defineCoordinatorStep({
  schema: z.object({ kind: z.literal('commit') }),
  run: ({ commit }, _action, options) => commit(options),
  undo: null, // A failed commit has changed nothing.
});

/** Waits until every live node serves the new generation. */
export const acknowledgeStep = defineCoordinatorStep({
  schema: z.object({ kind: z.literal('acknowledge') }),
  run: ({ acknowledge }, _action, { signal }) => acknowledge(signal),
  undo: null,
  leftToOthers: true, // Unreachable nodes apply the record when they can.
});
