import { z } from 'zod';
import { readJson } from '../lib/json.ts';
import { HOLD_PREFIX } from './keys.ts';

/**
 * The value of `covey/hold/<app>`. It specifies where requests are held while the app is stopped
 * for a cutover. The running operation writes it under the app's lock, or else a master before a handover. The receiving node
 * must be ready before any node sends to it, so a hold passes through these states:
 *
 * - `preparing` (moves and failovers): `node` holds the requests that reach it. Other nodes route as usual.
 * - `held`: all nodes send the app's requests to `node`, which holds them. `from` forwards any that
 *   still reach it.
 * - `returning` (a move is being undone): `from` serves again. Other nodes route as in `held`.
 * - `open`: `node` serves new and held requests, using the record that was committed together with
 *   this state. `from` forwards.
 * - `returned`: `from` serves new and held requests as before. `node` forwards.
 *
 * A finished hold stays in Consul for a while, for held requests and keep-alive connections.
 */
const holdSchema = z.looseObject({
  /** The node that will serve the app. */
  node: z.string(),
  /** The node that served the app when the hold started. Same as `node` unless the app moves. */
  from: z.string(),
  /** Seconds to hold beyond `cutover.hold`. */
  longer: z.int().positive().optional(),
  /**
   * The record that is about to be committed, if it has sites that are not being served. The
   * app's own containers can use them during their startup.
   */
  next: z.string().optional(),
  /** The operation's request ID. */
  operation: z.string(),
  state: z.enum(['preparing', 'held', 'returning', 'open', 'returned']),
});

export type Hold = z.output<typeof holdSchema>;

export type HoldState = Hold['state'];

/** Whether requests are no longer held, because the operation was committed or undone. */
export const isHoldFinished = ({ state }: Hold): boolean => state === 'open' || state === 'returned';

/** The most seconds that covey adds to `cutover.hold`. Browsers give up after 5 minutes. */
export const MAX_EXTRA_HOLD_S = 240;

/** The `operation` of a hold that a master has started for a handover. */
export const HANDOVER_HOLD = 'handover';

export const holdKey = (app: string): string => `${HOLD_PREFIX}${app}`;

export const formatHold = (hold: Hold): string => JSON.stringify(hold);

/** Returns undefined for an unreadable value, which holds no requests. */
export function parseHold(value: string): Hold | undefined {
  return readJson(value, holdSchema);
}
