// Holds an app's requests on its slave during a handover. The failover that follows adopts the hold, and ends it.
import { formatHold, HANDOVER_HOLD, type HoldState, holdKey, parseHold } from '../../app/hold.ts';
import type { RecordedApp } from '../../cluster/view.ts';
import type { EngineContext } from '../../engine/context.ts';
import { findUnconfirmedNodes } from '../../engine/operations/hold.ts';
import { asCoveyError } from '../../lib/errors.ts';

/** The app's writes are failing, so the handover does not wait long for its hold. */
const HOLD_TIMEOUT_MS = 10_000;

/** Covers the transfer of the last state, which a move has done before its hold. */
const EXTRA_HOLD_S = 30;

export interface HandoverHolds {
  /** Never throws, because the app is handed over in any case. */
  begin(app: RecordedApp, signal: AbortSignal): Promise<void>;
  /** Lets the cleanup of holds return the requests to this node, unless the slave has taken the app over. */
  abandon(app: string, signal: AbortSignal): Promise<void>;
}

export function createHandoverHolds(deps: EngineContext): HandoverHolds {
  const { kv, node: from, logger } = deps;

  async function begin({ name: app, record: { slave: node } }: RecordedApp, signal: AbortSignal) {
    const key = holdKey(app);
    let index = (await kv.get(key, { signal, consistent: true }))?.modifyIndex ?? 0;
    for (const state of ['preparing', 'held'] satisfies HoldState[]) {
      if (node === null) return;
      const hold = formatHold({ node, from, longer: EXTRA_HOLD_S, operation: HANDOVER_HOLD, state });
      const generation = await kv.cas(key, hold, index, signal);
      if (generation === undefined) return;
      index = generation;
      const nodes = [node, from];
      const unconfirmed = await findUnconfirmedNodes(
        deps,
        { app, generation, nodes, required: nodes },
        () => signal,
      );
      if (unconfirmed.length > 0) return;
    }
  }

  async function abandon(app: string, signal: AbortSignal): Promise<void> {
    const entry = await kv.get(holdKey(app), { signal, consistent: true });
    const hold = entry && parseHold(entry.value);
    if (entry && hold?.operation === HANDOVER_HOLD)
      await kv.cas(entry.key, formatHold({ ...hold, operation: '' }), entry.modifyIndex, signal);
  }

  const limited = (signal: AbortSignal) => AbortSignal.any([signal, AbortSignal.timeout(HOLD_TIMEOUT_MS)]);
  const logFailure = (app: string, action: string) => (thrown: unknown) =>
    logger.warn({ app }, `Cannot ${action} the requests of a handover: ${asCoveyError(thrown).message}`);
  return {
    begin: (app, signal) => begin(app, limited(signal)).catch(logFailure(app.name, 'hold')),
    abandon: (app, signal) => abandon(app, limited(signal)).catch(logFailure(app, 'release')),
  };
}
