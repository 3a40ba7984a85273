import { changeSettings } from '../../app/settings/change.ts';
import type { AppSettings } from '../../app/settings/settings.ts';
import { deployCommandOf } from '../../app/suggested-commands.ts';
import { appNotFoundError, type ExistingRecord } from '../../cluster/records.ts';
import type { UpRequest__Output as UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { assertBranch, assertCommit, assertRepo } from '../../git/names.ts';
import { CoveyError } from '../../lib/errors.ts';

/**
 * Returns the settings that an `Up` request results in, without its changes to variables, and the
 * commit to deploy. The commit is empty for the newest one of a git source.
 * @throws CoveyError `invalid`, `not-found`, or `refused` if the app cannot be changed in this way
 */
export function requestedRelease(
  request: UpRequest,
  existing: ExistingRecord | undefined,
): { settings: AppSettings; commit: string } {
  if (request.adopt) assertAdoptable(request.app, existing);
  else assertChangeable(request, existing);
  // The deploy adds the data paths that remain of an adoption that was rolled back.
  const current = request.adopt ? undefined : existing?.record.settings;
  const changed = changeSettings(current ?? undefined, request);
  const settings = request.adopt ? { ...changed, adopted: true } : changed;
  const { source } = settings;
  if (!request.source || !source) return { settings, commit: existing?.record.commit ?? '' };
  if (source.kind === 'upload') {
    const { uploadWithoutData } = request;
    if (uploadWithoutData) assertCommit(uploadWithoutData);
    const upload = { ...source, ...(uploadWithoutData && { without_data: uploadWithoutData }) };
    return { settings: { ...settings, source: upload }, commit: source.commit };
  }
  assertRepo(source.repo);
  assertBranch(source.branch);
  return { settings, commit: '' };
}

function assertChangeable(
  { app, source, createOnly }: UpRequest,
  existing: ExistingRecord | undefined,
): void {
  if (!existing) {
    if (!source) throw appNotFoundError(app);
    return;
  }
  if (createOnly)
    throw new CoveyError('conflict', `The app ${app} already exists.`, { hint: 'Choose another name.' });
  const { settings, trial } = existing.record;
  if (!settings || settings.data_only)
    throw new CoveyError('refused', `${app} has no settings, because \`covey up\` did not create it.`, {
      hint: `Run \`covey app adopt ${app}\` to convert it with its data, or choose another name with \`--name\`.`,
    });
  if (trial && source)
    throw new CoveyError('refused', `The source of ${app} cannot change, because it is a preview.`, {
      hint: `Run \`covey app preview ${trial.of} BRANCH\` to preview another branch.`,
    });
}

function assertAdoptable(app: string, existing: ExistingRecord | undefined): void {
  if (!existing) throw appNotFoundError(app);
  const { settings, trial, commit } = existing.record;
  const refuse = (reason: string, hint: string) =>
    new CoveyError('refused', `Cannot adopt ${app}: ${reason}.`, { hint });
  if (settings && !settings.data_only)
    throw refuse('it already has settings', 'Change them with `covey up`, `covey domain` or `covey env`.');
  if (trial) throw refuse('it is a preview', `Adopt the original app, ${trial.of}.`);
  if (commit === undefined)
    throw refuse(
      'its running commit is unknown, because another program wrote its record',
      `Deploy the app once with \`${deployCommandOf(existing.record)}\`, which records the commit.`,
    );
}
