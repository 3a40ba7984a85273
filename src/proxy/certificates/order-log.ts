import { z } from 'zod';
import { readJson } from '../../lib/json.ts';

/** The file in the socket directory to which Caddy writes the errors of its orders. */
export const ORDER_LOG_FILE = 'certificate-orders.log';

const MAX_ERROR_LENGTH = 1_000;

/** `ts` is in Unix seconds. */
const entrySchema = z.object({
  ts: z.number(),
  msg: z.string(),
  identifier: z.string().optional(),
  error: z.string(),
});

type OrderLogEntry = z.output<typeof entrySchema>;

/** Skips other lines, such as one that Caddy is still writing. */
export const parseOrderLog = (text: string): OrderLogEntry[] =>
  text.split('\n').flatMap((line) => readJson(line, entrySchema) ?? []);

/**
 * Returns the CA's error if all issuers have failed for a host since a time. Returns undefined if
 * the order is still running. An order that a reload interrupted starts again, so it has not failed.
 * @param since in Unix milliseconds
 */
export function findOrderError(
  log: readonly OrderLogEntry[],
  host: string,
  since: number,
): string | undefined {
  const recent = log.filter(({ ts, error }) => ts * 1_000 >= since && !error.includes('context canceled'));
  const last = recent.find(({ msg, error }) => msg === 'will retry' && error.startsWith(`[${host}]`));
  if (last === undefined) return undefined;
  // That entry has only the error of the fallback issuer, if there is one.
  const { error } = recent.find(({ identifier }) => identifier === host) ?? last;
  return error.slice(0, MAX_ERROR_LENGTH);
}
