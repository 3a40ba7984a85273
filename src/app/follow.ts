import { z } from 'zod';
import { ROLES } from '../access/people.ts';
import { repositoryAt } from '../access/repositories.ts';
import { CoveyError } from '../lib/errors.ts';
import { hoursSchema } from './hours.ts';
import { FOLLOW_PREFIX, readKey } from './keys.ts';
import { mergeRequestSchema } from './merge-requests.ts';

const waitingSchema = z.looseObject({
  /** Empty: it is not known, since the repository can't be read. */
  commit: z.string(),
  why: z.string(),
  /** The `ErrorReason` of the failed deploy, if it has one. */
  reason: z.string().optional(),
  /** Somebody has to look at it. */
  failed: z.boolean().default(false),
});

/** The newest commit, where it is not deployed, and why not. */
export type Waiting = z.output<typeof waitingSchema>;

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

/** The value of `covey/follow/APP` in Consul: that an app follows its branch, and how far it is. */
const followSchema = z.looseObject({
  /** Who has it followed, and as what he was known then. */
  by: z.string().min(1),
  role: roleSchema,
  /** The compose file says so, not the command. */
  declared: z.literal(true).optional(),
  /** UTC. */
  since: z.string().default(''),
  /** When nothing is deployed by itself. */
  hours: hoursSchema.optional(),
  /** What the secret of webhooks is made of, by `Vault.derive`; without it there is none. */
  webhook: z.looseObject({ key: z.string(), id: z.string() }).optional(),
  /** The API of the git server that is told how deploys go. */
  report: z.string().optional(),
  statuses: z.array(openStatusSchema).optional(),
  /** Why the git server did not accept the last commit status. */
  reportError: z.string().optional(),
  /** Grows whenever there may be something new; unix ms of when that was heard. */
  asked: z.number().default(0),
  /** Commits that failed or were rolled back: each waits for a newer one, or for people. */
  passed: z.array(z.string()).default([]),
  waiting: waitingSchema.optional(),
  /** How long each open merge request has a try-out, such as `7d`; without it none gets one. */
  trials: z.string().optional(),
  /** What the git server has told of merge requests, and what has become of their try-outs. */
  requests: z.array(mergeRequestSchema).default([]),
});

export type Follow = z.output<typeof followSchema>;

/** Somebody has ended it, though the compose file says that the app follows. */
export const OFF = '{"off":true}';

/** @throws CoveyError `invalid`, which names the key in Consul */
export function parseFollow(app: string, value: string): Follow {
  return readKey(
    `${FOLLOW_PREFIX}${app}`,
    value,
    followSchema,
    `Run \`covey follow ${app}\` to write the key again.`,
  );
}

export const formatFollow = (follow: Follow): string => JSON.stringify(follow, null, 2);

/**
 * Validates the URL of the git server's API. It must be on the host of the repository, unless
 * `anyHost` is set: nodes send a token there, from inside the cluster's network.
 * @throws CoveyError `invalid`
 */
export function parseApi(text: string, repo: string, { anyHost = false } = {}): string {
  const url = URL.parse(text);
  const place = repositoryAt(repo);
  const host = place?.host.replace(/:\d+$/, '');
  // GitHub and GitLab serve SSH over port 443 at ssh.github.com and altssh.gitlab.com.
  const webHost = place?.scheme === 'ssh' ? host?.replace(/^(alt)?ssh\./, '') : host;
  const hosts = [host, webHost].flatMap((each) => (each === undefined ? [] : [each, `api.${each}`]));
  const isApi = url !== null && /^https?:$/.test(url.protocol) && url.href === `${url.origin}${url.pathname}`;
  if (isApi && (anyHost || hosts.includes(url.hostname))) return url.href.replace(/\/$/, '');
  throw new CoveyError(
    'invalid',
    `${JSON.stringify(text.slice(0, 200))} is not a valid API URL for ${host ?? 'the git server'}.`,
    {
      hint: 'Use https://api.github.com for GitHub, https://HOST/api/v4 for GitLab, or https://HOST/api/v1 for Gitea and Forgejo. For an API on another host, an operator must run `covey follow` with `--report-other-host`.',
    },
  );
}

/** So many commits that are passed over are remembered: a branch can be set back to any of them. */
const MOST_PASSED = 20;

export const passingOver = (follow: Follow, commit: string): Follow => ({
  ...follow,
  passed: [...follow.passed.filter((each) => each !== commit), commit].slice(-MOST_PASSED),
});
