import { createHash } from 'node:crypto';
import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { namedAppSource, normaliseRepo } from './identity.ts';
import { userSettingsOf } from './model.ts';
import { type AppSettings, gitSourceOf } from './settings/settings.ts';
import { deployCommandOf } from './suggested-commands.ts';

/** The record field of a preview, which is a copy of another app that runs other code. */
export const previewSchema = z.looseObject({
  /** The name of the original app. */
  of: z.string(),
  /** The prefix of the preview's hosts. */
  label: z.string(),
  /** Maps each host of the original app to the preview's host. */
  hosts: z.record(z.string(), z.string()),
  /** When the preview is destroyed automatically, in unix milliseconds. 0 means never. */
  until: z.number(),
  /** If true, the preview has no outbound network. */
  offline: z.boolean().optional(),
  /** For a kept rehearsal: its ID. The preview has the original's secrets, and its release never changes. */
  rehearsal: z.string().optional(),
  /** For an opened moment, which is a kind of kept rehearsal: the time of its data, in Unix milliseconds. */
  moment: z.number().optional(),
  /** For the copy of a link's target: the preview for which it was created. */
  serves: z.string().optional(),
});

export type PreviewSettings = z.output<typeof previewSchema>;

/** The fields of a record that this module reads. */
interface RecordFields {
  repo_url: string;
  branch: string;
  domains: readonly string[];
  balanced?: { quorum?: readonly string[] | undefined } | null | undefined;
  trial?: PreviewSettings | null | undefined;
  settings?: AppSettings | null | undefined;
  importing?: object | null | undefined;
}

/** The branch of a kept rehearsal ends with this name. No other preview may take its place and secrets. */
export const KEPT_REHEARSAL_BRANCH = 'covey-rehearsal';

/** On a volume of a kept rehearsal: the name that the compose file gives the original's volume. */
export const ORIGINAL_VOLUME_LABEL = 'covey.original-name';

/** Returns the host prefix of an opened moment, with which its branch ends too. */
export const momentLabelOf = (at: number): string =>
  `at-${new Date(at).toISOString().slice(0, 19).replace(/[-:]/g, '').replace('T', '-')}`;

const isKeptBranch = (branch: string): boolean =>
  branch.endsWith(KEPT_REHEARSAL_BRANCH) || /(^|-)at-\d{8}-\d{6}$/.test(branch);

/** A valid host prefix: letters, digits and hyphens. */
const LABEL = /^[a-z0-9]([a-z0-9-]{0,38}[a-z0-9])?$/;

/**
 * Describes a preview of `source` for another branch of its repository, an upload or a rehearsal.
 * @param source.labels the labels of the app's other previews
 * @param options.label if empty, the existing label, or one derived from the branch
 * @param options.online if true, a new preview has an outbound network
 * @throws CoveyError `invalid`, or `refused` if the branch already has an app that is not a
 * preview, or if the copy would be mistaken for more members of the app's quorum
 */
export function describePreview(
  source: { name: string; record: RecordFields; labels?: readonly string[] },
  target: { name: string; repoUrl: string; branch: string; record: RecordFields | undefined },
  options: { label: string; until: number; upload?: string; rehearsalId?: string; online?: boolean },
  now: number,
): PreviewSettings {
  const { repo_url: repo, branch, domains, trial, balanced } = source.record;
  const fail = (message: string, hint: string) => new CoveyError('invalid', message, { hint });
  if (trial)
    throw fail(
      `${source.name} is itself a preview.`,
      `Create the preview from the original app, ${trial.of}.`,
    );
  if (source.record.importing)
    throw new CoveyError(
      'refused',
      `Cannot create a preview of ${source.name}: its import has not finished, so its data is incomplete.`,
      { hint: 'Run the `covey app import` command again to finish the import.' },
    );
  const { rehearsalId: rehearsal, upload } = options;
  assertSuitableCode(source, target, rehearsal ? 'rehearsal' : upload ? 'directory' : 'branch');
  const code = gitSourceOf(source.record);
  if (normaliseRepo(repo) !== target.repoUrl || [branch, code.branch].includes(target.branch))
    throw fail(
      `${target.name} is not another branch of the repository of ${source.name}.`,
      `Specify a different branch of ${code.repo}.`,
    );
  if (target.record && !target.record.trial)
    throw new CoveyError('refused', `${target.name} already exists and is not a preview.`, {
      hint: `Use \`${deployCommandOf(target.record)}\` to deploy that app, or \`covey app migrate ${source.name} ${target.name}\` to copy data into it.`,
    });
  if (balanced?.quorum)
    throw new CoveyError(
      'refused',
      `Cannot create a preview of ${source.name}: the quorum members of ${balanced.quorum.join(', ')} use node ports and shared consensus state, so a copy would conflict with them.`,
      { hint: 'Deploy the branch on another cluster.' },
    );
  const label = options.label || target.record?.trial?.label || labelFor(target.branch, source.labels ?? []);
  if (!LABEL.test(label))
    throw fail(
      `${JSON.stringify(label)} is not a valid host name prefix.`,
      'Choose a name of at most 40 lowercase letters, digits and hyphens, without a hyphen at either end.',
    );
  if (options.until !== 0 && options.until <= now)
    throw fail('The expiry time of the preview is in the past.', 'Specify a lifetime, such as 7d.');
  const existing = target.record?.trial;
  if (options.online && (existing?.offline || rehearsal))
    throw new CoveyError('refused', `${target.name} has no outbound network, and that cannot change.`, {
      hint: `Remove it with \`covey app destroy ${target.name}\`, and create a preview with \`--online\`.`,
    });
  const offline = (rehearsal || (existing ? existing.offline : !options.online)) && { offline: true };
  return {
    of: source.name,
    label,
    hosts: prefixedHosts(domains, label),
    until: options.until,
    ...offline,
    ...(rehearsal && { rehearsal }),
  };
}

/** Returns what the messages about a preview with the original's secrets call it. */
export const keptCopyTitleOf = ({ moment }: PreviewSettings): string =>
  moment === undefined ? 'a kept rehearsal' : 'an opened moment';

/** Maps the host of each domain to the host of the preview with this label. */
export function prefixedHosts(domains: readonly string[], label: string): PreviewSettings['hosts'] {
  const hosts = domains.map((domain) => domain.replace(/:\d+$/, ''));
  return Object.fromEntries(
    hosts.map((host) => [host, host.replace(/^(\*\.)?/, (wildcard) => `${wildcard}${label}.`)]),
  );
}

type PreviewCode = 'branch' | 'directory' | 'rehearsal';

/** Returns the kind of code that a preview runs. Only a branch is followed, and can be deleted. */
export function previewCodeOf({ trial, settings }: Pick<RecordFields, 'trial' | 'settings'>): PreviewCode {
  if (trial?.rehearsal) return 'rehearsal';
  return settings?.source?.kind === 'upload' ? 'directory' : 'branch';
}

/** Returns the repository of a preview that runs code of its original, or undefined for any other app. */
export function previewCodeSourceOf(
  { trial, settings }: Pick<RecordFields, 'trial' | 'settings'>,
  apps: readonly { name: string; record: RecordFields }[],
): { repo: string; branch: string } | undefined {
  if (trial && settings?.source?.kind === 'upload') return namedAppSource(trial.of);
  const original = trial?.rehearsal && apps.find(({ name }) => name === trial.of)?.record;
  return original ? gitSourceOf({ ...original, settings }) : undefined;
}

/** @throws CoveyError `refused` if the original or an existing preview cannot run this kind of code */
function assertSuitableCode(
  source: { name: string; record: RecordFields },
  target: { name: string; branch: string; record: RecordFields | undefined },
  code: PreviewCode,
): void {
  const refuse = (reason: string, hint: string) =>
    new CoveyError('refused', `Cannot preview a ${code} of ${source.name}: ${reason}.`, { hint });
  if (isKeptBranch(target.branch) !== (code === 'rehearsal'))
    throw refuse(
      `a kept rehearsal or an opened moment, and nothing else, has a branch that ends with ${KEPT_REHEARSAL_BRANCH} or at-DATE-TIME`,
      'Use another branch or `--name`. To replace a kept rehearsal, use `--rehearse --keep` again.',
    );
  if (code === 'branch' && source.record.settings?.source?.kind === 'upload')
    throw refuse(
      'it was uploaded from a directory, so it has no branches',
      `In its directory, run \`covey app preview ${source.name} .\` instead.`,
    );
  if (code === 'directory' && !userSettingsOf(source.record))
    throw refuse('it has no settings', `Run \`covey app adopt ${source.name}\` first.`);
  if (target.record?.trial && previewCodeOf(target.record) !== code)
    throw refuse(
      `${target.name} is the preview of a ${previewCodeOf(target.record)}`,
      `Remove that preview with \`covey app destroy ${target.name}\`, or give the directory's preview another \`--name\`.`,
    );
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
