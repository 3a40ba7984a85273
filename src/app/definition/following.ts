import { z } from 'zod';
import type { Delegator } from '../../access/delegation.ts';
import { type Follow, roleSchema } from '../follow.ts';
import { parseHours } from '../hours.ts';
import { parsePreviewLifetimeChange } from '../merge-requests.ts';
import { refineWith } from './refine.ts';

/** The schema of `x-covey.follow` in the compose file. */
export const followExtension = z.union(
  [
    z.boolean(),
    z
      .strictObject({
        'not-between': z.string().optional().describe('Hours without deploys, such as "08:00-18:00".'),
        zone: z.string().optional().describe('The IANA time zone of `not-between`.'),
        report: z.string().optional().describe("The URL of the git server's API, for commit statuses."),
        try: z
          .string()
          .superRefine(refineWith(parsePreviewLifetimeChange))
          .optional()
          .describe('The lifetime of the previews of merge requests.'),
      })
      .superRefine(({ 'not-between': hours = PLACEHOLDER_HOURS, zone = '' }, issue) =>
        refineWith(() => parseHours(hours, zone))(hours, issue),
      ),
  ],
  {
    error:
      'must be `true` or a mapping with the keys `not-between` (such as "08:00-18:00"), `zone`, `report` or `try`',
  },
);

/** Used if no hours are set, so that the time zone is still validated. */
const PLACEHOLDER_HOURS = '00:00-01:00';

/** The same options as stored in the record. An empty string means that the option is not set. */
export const followingSchema = z.looseObject({
  not_between: z.string(),
  zone: z.string(),
  report: z.string(),
  trials: z.string().default(''),
});

export type DeclaredFollow = z.output<typeof followingSchema>;

export function parseFollowOptions(
  declared: z.output<typeof followExtension> | null | undefined,
): DeclaredFollow | null {
  if (!declared) return null;
  const {
    'not-between': hours = '',
    zone = '',
    report = '',
    try: previewLifetime = '',
  } = declared === true ? {} : declared;
  return { not_between: hours, zone, report, trials: previewLifetime };
}

/** The fields of a record that hold its follow options and the user who deployed it. */
interface RecordFields {
  follow?: DeclaredFollow | null | undefined;
  deployed_by?: Delegator | null | undefined;
  trial?: unknown;
}

/**
 * Returns the follow state that the compose file declares, which runs as the user who last deployed
 * the app. Returns undefined if the app does not follow its branch. A setting made with
 * `covey app follow` takes precedence.
 */
export function declaredFollow(
  before: Follow | undefined,
  { follow, deployed_by: deployer, trial }: RecordFields,
): Follow | undefined {
  if (before && !before.declared) return before;
  const role = roleSchema.safeParse(deployer?.role).data;
  if (!follow || !deployer || role === undefined) return undefined;
  const { not_between: hours, zone, report, trials } = follow;
  return {
    ...(before ?? { since: new Date().toISOString(), asked: Date.now(), passed: [], requests: [] }),
    by: deployer.name,
    role,
    from_groups: deployer.from_groups,
    declared: true,
    hours: hours === '' ? undefined : parseHours(hours, zone),
    report: report || undefined,
    // A preview may share the app's compose file, but never gets previews of its own.
    trials: (!trial && parsePreviewLifetimeChange(trials)) || undefined,
  };
}
