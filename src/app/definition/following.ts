import { z } from 'zod';
import { type Follow, roleSchema } from '../follow.ts';
import { parseHours } from '../hours.ts';
import { askedTrials } from '../merge-requests.ts';
import { told } from './told.ts';

/** As `x-covey: { follow: … }` of the compose file says it: `true`, or with options. */
export const followExtension = z.preprocess(
  (given) => (given === true ? {} : given || null),
  z
    .strictObject(
      {
        'not-between': z.string().optional(),
        zone: z.string().optional(),
        report: z.string().optional(),
        try: z.string().superRefine(told(askedTrials)).optional(),
      },
      {
        error:
          'must be `true` or a mapping with the keys `not-between` (such as "08:00-18:00"), `zone`, `report` or `try`',
      },
    )
    .superRefine(({ 'not-between': hours = SOME, zone = '' }, issue) =>
      told(() => parseHours(hours, zone))(hours, issue),
    )
    .nullable(),
);

/** Where there are no hours, a time zone is read all the same. */
const SOME = '00:00-01:00';

/** The same as the record keeps it; empty texts: nothing is said. */
export const followingSchema = z.looseObject({
  not_between: z.string(),
  zone: z.string(),
  report: z.string(),
  trials: z.string().default(''),
});

export type DeclaredFollow = z.output<typeof followingSchema>;

export function followingOf(declared: z.output<typeof followExtension> | undefined): DeclaredFollow | null {
  if (!declared) return null;
  const { 'not-between': hours = '', zone = '', report = '', try: trials = '' } = declared;
  return { not_between: hours, zone, report, trials };
}

/** Of a record: what its compose file says, and who has deployed that. */
interface Declared {
  follow?: DeclaredFollow | null | undefined;
  deployed_by?: { name: string; role: string } | null | undefined;
  trial?: unknown;
}

/**
 * How an app follows its branch by its compose file, with the rights of who has deployed it last;
 * undefined: it does not. What somebody has said by the command goes before.
 */
export function declaredFollow(
  before: Follow | undefined,
  { follow, deployed_by: who, trial }: Declared,
): Follow | undefined {
  if (before && !before.declared) return before;
  const role = roleSchema.safeParse(who?.role).data;
  if (!follow || !who || role === undefined) return undefined;
  const { not_between: hours, zone, report, trials } = follow;
  return {
    ...(before ?? { since: new Date().toISOString(), asked: Date.now(), passed: [], requests: [] }),
    by: who.name,
    role,
    declared: true,
    hours: hours === '' ? undefined : parseHours(hours, zone),
    report: report || undefined,
    // A try-out has the compose file of the app, and no try-outs of its own.
    trials: (!trial && askedTrials(trials)) || undefined,
  };
}
