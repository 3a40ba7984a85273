import type { AppRecord } from '../../app/record.ts';
import type { UpRequest__Output as UpRequest } from '../../generated/covey/v1/UpRequest.ts';

/**
 * Returns the app's stop after an `Up` request, null if the request ends it, or undefined if it stays
 * as it is. A stop from `no_start` lasts until the next request with a source. A stop from `covey stop`
 * outlasts deploys, because they may come from a script that is unaware of it.
 */
export function requestedStop(
  { noStart, source }: Pick<UpRequest, 'noStart' | 'source'>,
  record: Pick<AppRecord, 'stopped'> | undefined,
  by: string,
): AppRecord['stopped'] {
  if (noStart) return { by, at: Date.now(), until_up: true };
  return source && record?.stopped?.until_up ? null : undefined;
}
