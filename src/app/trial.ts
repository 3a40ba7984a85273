import { createHash } from 'node:crypto';
import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { normaliseRepo } from './identity.ts';

/** What a record says of an app that is there to try a branch: a copy of another app. */
export const trialSchema = z.looseObject({
  /** Name of that app. */
  of: z.string(),
  /** Stands before its hosts. */
  label: z.string(),
  /** Each host of that one -> what this one has in its place. */
  hosts: z.record(z.string(), z.string()),
  /** When it goes by itself, in unix milliseconds; 0: it stays. */
  until: z.number(),
});

export type Trial = z.output<typeof trialSchema>;

/** As much of a record as this asks for. */
interface Recorded {
  repo_url: string;
  branch: string;
  domains: readonly string[];
  balanced?: { quorum?: readonly string[] | undefined } | null | undefined;
  trial?: Trial | null | undefined;
}

/** What stands before the hosts of the app: a name of letters, digits and hyphens. */
const LABEL = /^[a-z0-9]([a-z0-9-]{0,38}[a-z0-9])?$/;

/**
 * A copy of `source` for a branch of its repository.
 * @param source.labels the labels of the app's other previews
 * @param wanted.label empty: as it is, at first made of the branch
 * @throws CoveyError `invalid`, `refused` where that branch has an app that is none, or where a
 *   copy would be taken for further members of the app
 */
export function trialOf(
  source: { name: string; record: Recorded; labels?: readonly string[] },
  target: { name: string; repoUrl: string; branch: string; record: Recorded | undefined },
  wanted: { label: string; until: number },
  now: number,
): Trial {
  const { repo_url: repo, branch, domains, trial, balanced } = source.record;
  const fail = (message: string, hint: string) => new CoveyError('invalid', message, { hint });
  if (trial)
    throw fail(
      `${source.name} is itself a preview.`,
      `Create the preview from the original app, ${trial.of}.`,
    );
  if (normaliseRepo(repo) !== target.repoUrl || branch === target.branch)
    throw fail(
      `${target.name} is not another branch of the repository of ${source.name}.`,
      `Specify a different branch of ${repo}.`,
    );
  if (target.record && !target.record.trial)
    throw new CoveyError('refused', `${target.name} already exists and is not a preview.`, {
      hint: 'Use `covey deploy` to deploy that app, or `covey migrate` to copy data into it.',
    });
  if (balanced?.quorum)
    throw new CoveyError(
      'refused',
      `Cannot create a preview of ${source.name}: the quorum members of ${balanced.quorum.join(', ')} use node ports and shared consensus state, so a copy would conflict with them.`,
      { hint: 'Deploy the branch on another cluster.' },
    );
  const label = wanted.label || target.record?.trial?.label || labelFor(target.branch, source.labels ?? []);
  if (!LABEL.test(label))
    throw fail(
      `${JSON.stringify(label)} is not a valid host name prefix.`,
      'Choose a name of at most 40 lowercase letters, digits and hyphens, without a hyphen at either end.',
    );
  if (wanted.until !== 0 && wanted.until <= now)
    throw fail('The expiry time of the preview is in the past.', 'Specify a lifetime, such as 7d.');
  const hosts = new Set(domains.map((domain) => domain.replace(/:\d+$/, '')));
  return {
    of: source.name,
    label,
    hosts: Object.fromEntries([...hosts].map((host) => [host, `${label}.${host}`])),
    until: wanted.until,
  };
}

/** Returns a label for a branch. It ends in a hash if the branch is too long or the label taken. */
function labelFor(branch: string, taken: readonly string[]): string {
  const slug = branch
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .replace(/^-|-$/g, '');
  if (slug.length <= 40 && !taken.includes(slug)) return slug;
  const hash = createHash('sha256').update(branch).digest('hex').slice(0, 6);
  return `${slug.slice(0, 33).replace(/-$/, '')}-${hash}`;
}
