import type { AppRecord } from '../../app/record.ts';
import type { UpRequest__Output as UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { acceptWarnings, MAX_ACCEPTED_WARNINGS, WARNING_ID } from '../../lib/accepted-warnings.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';

/** @throws CoveyError `invalid` */
export function assertWarningIds({ acceptedUploadWarnings: ids = [] }: Partial<UpRequest>): void {
  if (ids.length <= MAX_ACCEPTED_WARNINGS && ids.every((id) => WARNING_ID.test(id))) return;
  throw new CoveyError(
    'invalid',
    `\`accepted_upload_warnings\` must have at most ${MAX_ACCEPTED_WARNINGS} IDs of 12 hexadecimal digits.`,
  );
}

/**
 * Returns the warnings that are accepted once the request has succeeded. A warning that no longer
 * applies is dropped, so that it is shown if it returns.
 */
export function acceptedWarningsAfter(
  request: UpRequest,
  planWarnings: readonly Problem[],
  old: AppRecord | undefined,
): AppRecord['accepted_warnings'] {
  const upload = request.source ? request.acceptedUploadWarnings : old?.accepted_warnings?.upload;
  return { plan: acceptWarnings(planWarnings), upload: upload ?? [] };
}
