import { isDeepStrictEqual } from 'node:util';
import { userSettingsOf } from '../../app/model.ts';
import {
  changeProtectionGoal,
  goalAfterSlaveChoice,
  type StoredProtectionGoal,
} from '../../app/protection-goal.ts';
import type { AppRecord } from '../../app/record.ts';
import { changeSettings } from '../../app/settings/change.ts';
import type { AppSettings } from '../../app/settings/settings.ts';
import { deployCommandOf } from '../../app/suggested-commands.ts';
import { appNotFoundError, type ExistingRecord } from '../../cluster/records.ts';
import type { UpRequest__Output as UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { assertBranch, assertCommit, assertRepo } from '../../git/names.ts';
import { acceptWarnings, MAX_ACCEPTED_WARNINGS, WARNING_ID } from '../../lib/accepted-warnings.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';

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
  const { trial } = existing.record;
  if (!userSettingsOf(existing.record))
    throw new CoveyError('refused', `${app} has no settings, because \`covey up\` did not create it.`, {
      hint: `Run \`covey app adopt ${app}\` to convert it with its data, or choose another name with \`--name\`.`,
    });
  if (trial && source)
    throw new CoveyError('refused', `The source of ${app} cannot change, because it is a preview.`, {
      hint: `Run \`covey app preview ${trial.of} BRANCH\` to preview another branch, or \`covey app preview ${trial.of} DIR\` for a directory.`,
    });
}

function assertAdoptable(app: string, existing: ExistingRecord | undefined): void {
  if (!existing) throw appNotFoundError(app);
  const { trial, commit } = existing.record;
  const refuse = (reason: string, hint: string) =>
    new CoveyError('refused', `Cannot adopt ${app}: ${reason}.`, { hint });
  if (userSettingsOf(existing.record))
    throw refuse('it already has settings', 'Change them with `covey up`, `covey domain` or `covey env`.');
  if (trial) throw refuse('it is a preview', `Adopt the original app, ${trial.of}.`);
  if (commit === undefined)
    throw refuse(
      'its running commit is unknown, because another program wrote its record',
      `Deploy the app once with \`${deployCommandOf(existing.record)}\`, which records the commit.`,
    );
}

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

type GoalRequest = Pick<UpRequest, 'slave' | 'noSlave' | 'failover' | 'durable'>;

/**
 * Returns the protection goal after an `Up` request. A new app gets one. An existing app without one
 * gets one only if the request sets `failover` or `durable`. Errors: `invalid`.
 */
export function requestedGoal(
  request: GoalRequest,
  record: AppRecord | undefined,
  isClusterTooSmall: boolean,
): StoredProtectionGoal | undefined {
  const { failover, noSlave } = request;
  // An app with durable writes keeps its mode and its paths.
  const durable =
    request.durable === (record?.protection_goal?.durable ? 'on' : 'off') ? '' : request.durable;
  if (!record)
    return changeProtectionGoal(
      {},
      { failover: failover || 'on', rebuild: noSlave ? 'off' : 'on', durable },
      isClusterTooSmall,
    );
  const goal = goalAfterSlaveChoice(record, request);
  if (!failover && !durable) return goal;
  return changeProtectionGoal(
    { ...record, protection_goal: goal },
    { failover, rebuild: noSlave ? 'off' : '', durable },
    isClusterTooSmall,
  );
}

/** Whether the request explicitly changes the app's slave or its protection goal. */
export function changesProtection(request: GoalRequest, record: AppRecord): boolean {
  const { slave, slave_lost: isSlaveLost, protection_goal: goal } = record;
  if (request.noSlave ? slave !== null || isSlaveLost : request.slave && request.slave !== slave) return true;
  return !isDeepStrictEqual(requestedGoal(request, record, goal?.suspended ?? false), goal ?? undefined);
}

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
