import { randomUUID } from 'node:crypto';
import { GROUP_ROLE_LIFETIME_DAYS } from '../../access/delegation.ts';
import { declaredFollow } from '../../app/definition/following.ts';
import {
  assertFollowable,
  FOLLOW_DISABLED,
  type Follow,
  formatFollow,
  GIT_SERVER_TOKEN_SECRET,
  parseFollow,
  parseGitApiUrl,
  withSkippedCommit,
} from '../../app/follow.ts';
import { formatHours, parseHoursChange } from '../../app/hours.ts';
import { FOLLOW_PREFIX } from '../../app/keys.ts';
import {
  applyMergeRequestReport,
  type MergeRequest,
  type MergeRequestReport,
  parsePreviewLifetimeChange,
} from '../../app/merge-requests.ts';
import { gitSourceOf } from '../../app/settings/settings.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { type ExistingRecord, findApp, loadRecords } from '../../cluster/records.ts';
import type { Kv, KvEntry } from '../../consul/kv.ts';
import { updateKey } from '../../consul/update-key.ts';
import type { FollowRequest__Output } from '../../generated/covey/v1/FollowRequest.ts';
import { CoveyError, unlessInvalid } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { Vault } from '../secrets/index.ts';

/** The URL path under which each peer receives the webhooks of git servers. */
export const WEBHOOK_PATH_PREFIX = '/hooks/';

/**
 * Handles `Follow`, which enables or disables an app's automatic deploys. It only stores the
 * settings: the app's master polls the branch and deploys.
 */
export function followHandler({
  node,
  port,
  kv,
  vault,
  logger,
}: Pick<ClusterContext, 'node' | 'kv' | 'logger'> & {
  port: number;
  vault: Pick<Vault, 'find' | 'derive'>;
}): RpcHandlers['Cluster']['Follow'] {
  return async (request, { signal, caller }) => {
    const { record } = findApp(await loadRecords(kv, signal), request.app);
    const { app, off } = request;
    const { repo, branch } = gitSourceOf(record);
    const baseReply = {
      app,
      branch,
      notBetween: '',
      url: '',
      secret: '',
      report: '',
      trials: '',
    };
    if (off) {
      if (request.webhook || `${request.notBetween}${request.report}${request.trials}` !== '')
        throw new CoveyError(
          'invalid',
          '`off` cannot be combined with options that configure automatic deploys.',
          {
            hint: 'Use `on`, or remove the other options.',
          },
        );
      // Without this marker, the compose file would enable automatic deploys again.
      if (record.follow) await kv.put(`${FOLLOW_PREFIX}${app}`, FOLLOW_DISABLED, signal);
      else await kv.remove(`${FOLLOW_PREFIX}${app}`, undefined, signal);
      logger.info({ app, by: caller.name }, 'Automatic deploys were disabled for the app');
      return baseReply;
    }
    const previewLifetime = parsePreviewLifetimeChange(request.trials);
    assertFollowable({ name: app, record }, previewLifetime);
    if (request.asDeclared) {
      if (!record.follow)
        throw new CoveyError('refused', `The compose file of ${app} does not enable automatic deploys.`, {
          hint: 'Add `x-covey: { follow: true }` to the compose file and deploy the app, or omit `--as-declared`.',
        });
      const updated = await changeFollow(kv, app, signal, (before) => {
        const declared = declaredFollow(undefined, record);
        // Retain the merge requests so that their previews are still removed with them, whether the
        // command or the compose file enabled previews.
        return declared && { ...declared, requests: before?.requests ?? [] };
      });
      logger.info(
        { app, by: caller.name },
        "Automatic deploys now use the settings in the app's compose file",
      );
      return { ...baseReply, ...(updated && replyFieldsOf(updated)) };
    }
    const hours = parseHoursChange(request.notBetween, request.zone);
    if (request.reportOtherHost && caller.role === 'tenant')
      throw new CoveyError('denied', 'A tenant cannot report commit statuses to another host.', {
        hint: 'Ask an operator to run this command.',
      });
    const report = parseReportChange(request, repo);
    if (report && !(await vault.find({ app, owner: record.owner, name: GIT_SERVER_TOKEN_SECRET }, signal)))
      throw new CoveyError(
        'refused',
        `${app} has no secret ${GIT_SERVER_TOKEN_SECRET}, which covey needs to call the git server's API.`,
        {
          hint: `Create an API token on the git server, and pass it to \`covey secret set ${app} ${GIT_SERVER_TOKEN_SECRET} --trim\`.`,
        },
      );
    const id = randomUUID();
    const webhookSecret = request.webhook
      ? await vault.derive(webhookKeyPurpose(app, id), undefined, signal)
      : undefined;
    const { user: by = caller.name, role, fromGroups = false } = caller;
    const next = await changeFollow(kv, app, signal, (before) => ({
      ...(before ?? { passed: [], requests: [] }),
      declared: undefined,
      by,
      role,
      from_groups: fromGroups,
      since: new Date().toISOString(),
      asked: nextRequestTime(before),
      ...(hours !== undefined && { hours: hours ?? undefined }),
      ...(report !== undefined && { report: report ?? undefined, reportError: undefined }),
      ...(previewLifetime !== undefined && { trials: previewLifetime ?? undefined }),
      ...(webhookSecret && { webhook: { key: webhookSecret.key, id } }),
    }));
    logger.info({ app, by: caller.name }, 'Automatic deploys were enabled for the app');
    const warningDetails = [
      ...(record.follow ? [overriddenWarning(app, next?.webhook !== undefined)] : []),
      ...(fromGroups ? [groupRoleWarning(app, by)] : []),
    ];
    return {
      ...baseReply,
      ...(next && replyFieldsOf(next)),
      ...(webhookSecret && {
        url: `https://${node}:${port}${WEBHOOK_PATH_PREFIX}${encodeURIComponent(app)}`,
        secret: webhookSecret.secret,
      }),
      ...(warningDetails.length > 0 && { warningDetails }),
    };
  };
}

function groupRoleWarning(app: string, user: string): Problem {
  return createWarning('follow-needs-sign-in', {
    app,
    message: `The role of ${user} comes from single sign-on, so automatic deploys stop if ${user} does not sign in for ${GROUP_ROLE_LIFETIME_DAYS} days.`,
    fix: `For a permanent role, an admin can run \`covey user add ${user} --role operator\`.`,
  });
}

function overriddenWarning(app: string, hasWebhook: boolean): Problem {
  return createWarning('follow-overridden', {
    app,
    message: `This command overrides \`x-covey.follow\` in the compose file of ${app}. Later changes to that key have no effect.`,
    fix: `To use the compose file's settings again, run \`covey app follow on ${app} --as-declared\`.${hasWebhook ? ' That also removes the webhook.' : ''}`,
  });
}

const replyFieldsOf = ({ hours, report = '', trials = '' }: Follow) => ({
  notBetween: hours ? formatHours(hours) : '',
  report,
  trials,
});

/** Returns the API URL for commit statuses, null to disable them, or undefined for no change. */
function parseReportChange(
  { report, reportOtherHost }: FollowRequest__Output,
  repo: string,
): string | null | undefined {
  if (report === '') return undefined;
  return report === 'none' ? null : parseGitApiUrl(report, repo, { anyHost: reportOtherHost });
}

const webhookKeyPurpose = (app: string, id: string): string => `webhook ${app} ${id}`;

/**
 * Returns the secret with which the git server signs the app's webhooks, or undefined if the app
 * has no webhook.
 */
export async function deriveWebhookSecret(
  vault: Pick<Vault, 'derive'>,
  app: string,
  follow: Follow | undefined,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { webhook } = follow ?? {};
  if (webhook === undefined) return undefined;
  return (await vault.derive(webhookKeyPurpose(webhook.app ?? app, webhook.id), webhook.key, signal)).secret;
}

/** Applies the compose file's `x-covey.follow`, unless `covey app follow` has overridden it. */
export async function followAsDeclared(
  kv: Pick<Kv, 'get' | 'transaction'>,
  { name: app, record }: Pick<ExistingRecord, 'name' | 'record'>,
  signal: AbortSignal,
): Promise<void> {
  const update = (entry: KvEntry | undefined): string | null | undefined => {
    if (entry?.value === FOLLOW_DISABLED) return undefined;
    const before = entry && tryParseFollow(app, entry.value);
    // The compose file no longer has the setting.
    if (before?.declared && !record.follow) return null;
    return changedValueOf(entry, declaredFollow(before, record));
  };
  await updateKey(kv, `${FOLLOW_PREFIX}${app}`, update, { signal });
}

/** Asks the master to check for a new commit now. Does nothing if automatic deploys are off. */
export async function requestBranchCheck(
  kv: Pick<Kv, 'get' | 'transaction'>,
  app: string,
  signal: AbortSignal,
): Promise<void> {
  await changeFollow(kv, app, signal, (before) => before && { ...before, asked: nextRequestTime(before) });
}

/**
 * Stores the git server's reports about merge requests, in the given order. The app's master then
 * creates the previews.
 */
export async function recordMergeRequests(
  kv: Pick<Kv, 'get' | 'transaction'>,
  app: string,
  reports: readonly MergeRequestReport[],
  signal: AbortSignal,
): Promise<void> {
  await changeFollow(kv, app, signal, (before) => {
    if (before === undefined) return undefined;
    let requests: readonly MergeRequest[] = before.requests;
    for (const each of reports) requests = applyMergeRequestReport(requests, each, Date.now()) ?? requests;
    return { ...before, requests: [...requests] };
  });
}

/** Excludes a commit from automatic deploys, because an operator has rolled it back. */
export async function skipCommit(
  kv: Pick<Kv, 'get' | 'transaction'>,
  app: string,
  commit: string,
  signal: AbortSignal,
): Promise<void> {
  await changeFollow(kv, app, signal, (before) => before && withSkippedCommit(before, commit));
}

/** Returns the next value for `asked`. It always increases, even if the clock was set back. */
const nextRequestTime = (before: Follow | undefined): number =>
  Math.max(Date.now(), (before?.asked ?? 0) + 1);

/**
 * Updates an app's follow state with compare-and-set, and returns the result of `change`. If
 * `change` returns undefined, nothing is written.
 */
export async function changeFollow(
  kv: Pick<Kv, 'get' | 'transaction'>,
  app: string,
  signal: AbortSignal,
  change: (before: Follow | undefined) => Follow | undefined,
): Promise<Follow | undefined> {
  let next: Follow | undefined;
  const update = (entry: KvEntry | undefined) => {
    next = change(entry && tryParseFollow(app, entry.value));
    return changedValueOf(entry, next);
  };
  await updateKey(kv, `${FOLLOW_PREFIX}${app}`, update, { signal });
  return next;
}

function changedValueOf(entry: KvEntry | undefined, next: Follow | undefined): string | undefined {
  const value = next && formatFollow(next);
  return value === entry?.value ? undefined : value;
}

/** Treats an unreadable value as disabled. Each peer logs such a value elsewhere. */
const tryParseFollow = (app: string, value: string): Follow | undefined =>
  unlessInvalid(() => parseFollow(app, value));

/**
 * Reads an app's follow state from Consul's leader. Returns undefined if automatic deploys are off.
 */
export async function loadFollow(
  kv: Pick<Kv, 'get'>,
  app: string,
  signal: AbortSignal,
): Promise<Follow | undefined> {
  const entry = await kv.get(`${FOLLOW_PREFIX}${app}`, { signal, consistent: true });
  return entry && tryParseFollow(app, entry.value);
}
