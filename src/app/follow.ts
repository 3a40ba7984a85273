import { z } from 'zod';
import type { Delegator } from '../access/delegation.ts';
import { ROLES } from '../access/people.ts';
import { parseRepositoryUrl } from '../access/repositories.ts';
import { CoveyError } from '../lib/errors.ts';
import { hoursSchema } from './hours.ts';
import { FOLLOW_PREFIX, parseKeyValue } from './keys.ts';
import { mergeRequestSchema } from './merge-requests.ts';
import type { PreviewSettings } from './preview.ts';
import type { AppSettings } from './settings/settings.ts';

const waitingSchema = z.looseObject({
  /** Empty if the repository cannot be read. */
  commit: z.string(),
  why: z.string(),
  /** The `ErrorReason` of the failed deploy, if it has one. */
  reason: z.string().optional(),
  /** True if a user has to intervene. */
  failed: z.boolean().default(false),
});

/** The newest commit, if it is not deployed, and the reason. */
export type WaitingCommit = z.output<typeof waitingSchema>;

const openStatusSchema = z.looseObject({
  /** The followed app, or a preview that it creates. */
  app: z.string(),
  commit: z.string(),
  /** The branch of the commit. */
  ref: z.string().optional(),
  state: z.enum(['pending', 'success', 'failure', 'canceled']),
  text: z.string(),
  /** The page that the status links to. */
  url: z.string().optional(),
});

/** A commit status that is pending, or that the git server has not accepted yet. */
export type OpenStatus = z.output<typeof openStatusSchema>;

export const roleSchema = z.enum(['peer', ...ROLES]);

/** The value of `covey/follow/APP` in Consul: the follow settings of an app and its progress. */
const followSchema = z.looseObject({
  /** The user who enabled following, and their role at that time. */
  by: z.string().min(1),
  role: roleSchema,
  /** Set if the compose file enabled following, rather than `covey app follow`. */
  declared: z.literal(true).optional(),
  /** When following was enabled, in UTC. */
  since: z.string().default(''),
  /** The daily hours during which nothing is deployed automatically. */
  hours: hoursSchema.optional(),
  /** The inputs from which `Vault.derive` derives the webhook secret. Absent if there is none. */
  webhook: z
    .looseObject({
      key: z.string(),
      id: z.string(),
      /** The app's name when the webhook was created, if the app has been renamed since. */
      app: z.string().optional(),
    })
    .optional(),
  /** The API URL of the git server that receives commit statuses. */
  report: z.string().optional(),
  statuses: z.array(openStatusSchema).optional(),
  /** Why the git server did not accept the last commit status. */
  reportError: z.string().optional(),
  /** When a check for new commits was last requested, in unix milliseconds. It always increases. */
  asked: z.number().default(0),
  /**
   * Commits that failed or were rolled back. Each is skipped until a newer commit arrives or a user
   * intervenes.
   */
  passed: z.array(z.string()).default([]),
  waiting: waitingSchema.optional(),
  /** The lifetime of each open merge request's preview, such as `7d`. If absent, they get none. */
  trials: z.string().optional(),
  /** The merge requests that the git server has reported, and the state of their previews. */
  requests: z.array(mergeRequestSchema).default([]),
  /** Whether `role` came from the groups of `by`. See `Delegator`. */
  from_groups: z.boolean().optional(),
});

export type Follow = z.output<typeof followSchema>;

/** Returns the person as whom the automatic deploys run. */
export const delegatorOfFollow = ({ by: name, role, from_groups }: Follow): Delegator => ({
  name,
  role,
  from_groups,
});

/** The value stored if a user disabled following although the compose file enables it. */
export const FOLLOW_DISABLED = '{"off":true}';

/** @throws CoveyError `invalid`, naming the Consul key */
export function parseFollow(app: string, value: string): Follow {
  return parseKeyValue(
    `${FOLLOW_PREFIX}${app}`,
    value,
    followSchema,
    `Run \`covey app follow on ${app}\` to write the key again.`,
  );
}

export const formatFollow = (follow: Follow): string => JSON.stringify(follow, null, 2);

/**
 * Validates the URL of the git server's API. It must be on the host of the repository, unless
 * `anyHost` is set: nodes send a token there, from inside the cluster's network.
 * @throws CoveyError `invalid`
 */
export function parseGitApiUrl(text: string, repo: string, { anyHost = false } = {}): string {
  const url = URL.parse(text);
  const repository = parseRepositoryUrl(repo);
  const host = repository?.host.replace(/:\d+$/, '');
  // GitHub and GitLab serve SSH over port 443 at ssh.github.com and altssh.gitlab.com.
  const webHost = repository?.scheme === 'ssh' ? host?.replace(/^(alt)?ssh\./, '') : host;
  const hosts = [host, webHost].flatMap((each) => (each === undefined ? [] : [each, `api.${each}`]));
  const isApi = url !== null && /^https?:$/.test(url.protocol) && url.href === `${url.origin}${url.pathname}`;
  if (isApi && (anyHost || hosts.includes(url.hostname))) return url.href.replace(/\/$/, '');
  throw new CoveyError(
    'invalid',
    `${JSON.stringify(text.slice(0, 200))} is not a valid API URL for ${host ?? 'the git server'}.`,
    {
      hint: 'Use https://api.github.com for GitHub, https://HOST/api/v4 for GitLab, or https://HOST/api/v1 for Gitea and Forgejo. For an API on another host, an operator must run `covey app follow on APP --report URL --report-other-host`.',
    },
  );
}

/** Several skipped commits are stored, because a branch can be reset to any of them. */
const MAX_SKIPPED_COMMITS = 20;

export const withSkippedCommit = (follow: Follow, commit: string): Follow => ({
  ...follow,
  passed: [...follow.passed.filter((each) => each !== commit), commit].slice(-MAX_SKIPPED_COMMITS),
});

/** The name of the app secret with which covey reports deploy statuses to the git server. */
export const GIT_SERVER_TOKEN_SECRET = 'git-server-token';

interface FollowedFields {
  trial?: PreviewSettings | null | undefined;
  settings?: AppSettings | null | undefined;
}

/** @throws CoveyError `refused` if the app has no branch, `invalid` for previews of a preview */
export function assertFollowable(
  { name: app, record }: { name: string; record: FollowedFields },
  previewLifetime: string | null | undefined,
): void {
  if (record.trial?.rehearsal)
    throw new CoveyError('refused', `${app} is a kept rehearsal, so it follows no branch.`, {
      hint: `Run \`covey app preview ${record.trial.of} BRANCH\` to preview a branch.`,
    });
  if (record.settings?.source?.kind === 'upload')
    throw new CoveyError('refused', `${app} was uploaded from a directory, so it has no branch to follow.`, {
      hint: `Deploy it from git first, with \`covey up URL --branch BRANCH --name ${app}\`.`,
    });
  if (previewLifetime && record.trial)
    throw new CoveyError('invalid', `${app} is a preview, so it cannot have previews of its own.`, {
      hint: `Run the command for the original app, ${record.trial.of}.`,
    });
}
