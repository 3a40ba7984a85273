// The settings with which covey deploys an app without a request.

import { z } from 'zod';
import { CoveyError, unlessInvalid } from '../../lib/errors.ts';
import { updateExtension } from '../definition/cron.ts';
import { declaredFollow, followExtension, parseFollowOptions } from '../definition/following.ts';
import {
  assertFollowable,
  FOLLOW_DISABLED,
  type Follow,
  formatFollow,
  parseFollow,
  parseGitApiUrl,
} from '../follow.ts';
import { FOLLOW_PREFIX } from '../keys.ts';
import type { NamedRecord } from '../record.ts';
import { gitSourceOf } from '../settings/settings.ts';
import { deployCommandOf } from '../suggested-commands.ts';
import { changeUpdateOverrides, updateScheduleOf } from '../update-schedule.ts';
import { type AppState, defineSetting, unlessEmpty, type WriteContext, withFields } from './row.ts';

const followOf = ({ name, keys }: AppState): Follow | undefined =>
  unlessInvalid(() => parseFollow(name, keys[FOLLOW_PREFIX] ?? ''));

/** Returns the next value of the app's key. */
function followKeyFor(
  state: AppState,
  value: z.output<typeof followExtension> | undefined,
  { caller, tenant }: WriteContext,
): string | undefined {
  const { record } = state;
  // Without this marker, the compose file would enable automatic deploys again.
  if (value === false) return record.follow ? FOLLOW_DISABLED : undefined;
  const before = followOf(state);
  // The webhook and the previews of merge requests outlive a change of the options.
  const progress = before && { ...before, declared: true as const };
  const follow = parseFollowOptions(value);
  if (follow) assertFollowable(state, follow.trials);
  if (follow?.report)
    parseGitApiUrl(follow.report, gitSourceOf(record).repo, { anyHost: tenant === undefined });
  const next = declaredFollow(progress, follow ? { ...record, follow, deployed_by: caller } : record);
  return next && formatFollow({ ...next, ...(follow && { declared: undefined, reportError: undefined }) });
}

/** An update deploys the running commit, as the user who last deployed the app. Errors: `refused`. */
export function assertUpdatable({ name, record }: NamedRecord): void {
  if (record.commit === undefined || !record.deployed_by)
    throw new CoveyError(
      'refused',
      `Cannot schedule updates of ${name}, because its record does not name the commit and the user of its last deploy.`,
      { hint: `Deploy the app once with \`${deployCommandOf(record)}\`.` },
    );
  if (record.trial?.rehearsal)
    throw new CoveyError('refused', `${name} is a kept rehearsal, so it gets no updates.`, {
      hint: `Schedule the updates of ${record.trial.of} instead.`,
    });
}

export const AUTOMATION_ROWS = {
  update: defineSetting({
    help: 'The schedule for image updates, or `false`.',
    example: '{ schedule: "30 3 * * 1", min-age: 3d }',
    guide: 'image-updates',
    lifetime: 'app',
    compose: 'default',
    fields: ['update_overrides'],
    schema: z.union([z.literal(false), updateExtension]),
    read: ({ record }) => {
      const { since: _, ...overrides } = record.update_overrides ?? {};
      if (!unlessEmpty(overrides)) return undefined;
      if (!updateScheduleOf(record)) return record.update ? false : undefined;
      const {
        schedule = '',
        timezone = 'UTC',
        min_age: minAge,
        rehearse,
      } = { ...record.update, ...record.update_overrides };
      const waits = minAge && minAge !== 'off';
      return {
        schedule,
        timezone,
        ...(waits && { 'min-age': minAge }),
        ...(rehearse !== undefined && { rehearse }),
      };
    },
    write: (state, value, { now }) => {
      if (value) assertUpdatable(state);
      const change = value
        ? {
            schedule: value.schedule,
            zone: value.timezone,
            minAge: value['min-age'] ?? 'off',
            rehearse: value.rehearse === undefined ? '' : value.rehearse ? 'on' : 'off',
          }
        : { schedule: value === false ? 'off' : '', asDeclared: value === undefined };
      const reset = { ...state.record, update_overrides: null };
      return withFields(state, { update_overrides: changeUpdateOverrides(reset, change, now) });
    },
  }),
  follow: defineSetting({
    help: 'Whether new commits of the branch are deployed automatically, or a mapping of options.',
    example: '{ not-between: "08:00-18:00", zone: Europe/Paris }',
    guide: 'continuous-deployment',
    lifetime: 'app',
    compose: 'default',
    keyPrefix: FOLLOW_PREFIX,
    schema: followExtension,
    read: (state) => {
      if (state.keys[FOLLOW_PREFIX] === FOLLOW_DISABLED) return false;
      const follow = followOf(state);
      if (!follow || follow.declared) return undefined;
      const { hours, report, trials } = follow;
      const options = {
        ...(hours && { 'not-between': `${hours.from}-${hours.to}`, zone: hours.zone }),
        ...(report && { report }),
        ...(trials && { try: trials }),
      };
      return unlessEmpty(options) ?? true;
    },
    write: (state, value, context) => ({
      ...state,
      keys: { ...state.keys, [FOLLOW_PREFIX]: followKeyFor(state, value, context) },
    }),
  }),
};
