import { randomUUID } from 'node:crypto';
import { declaredFollow } from '../../app/definition/following.ts';
import { type Follow, formatFollow, OFF, parseApi, parseFollow, passingOver } from '../../app/follow.ts';
import { askedHours, formatHours } from '../../app/hours.ts';
import { FOLLOW_PREFIX } from '../../app/keys.ts';
import { askedTrials, heard, type MergeRequest, type ToldRequest } from '../../app/merge-requests.ts';
import type { Existing } from '../../cluster/records.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import type { Kv } from '../../consul/kv.ts';
import type { FollowRequest__Output } from '../../generated/covey/v1/FollowRequest.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { Handlers } from '../../rpc/handler.ts';
import type { Vault } from '../../secrets/vault.ts';
import type { Deps } from '../deps.ts';

/** Below it each node takes the webhooks of git servers, behind the address of its peer. */
export const HOOKS = '/hooks/';

/** The secret of an app by which covey may tell the git server how its deploys go. */
export const API_TOKEN = 'git-server-token';

/** Has an app follow its branch, or ends that. Its master does the rest: see `peer/follow`. */
export function follow({ node, port, kv, vault, logger }: Deps): Handlers['Cluster']['Follow'] {
  return async (request, { signal, caller }) => {
    const { record } = findApp(await loadRecords(kv, signal), request.app);
    const { app, off } = request;
    const about = { app, branch: record.branch, notBetween: '', url: '', secret: '', report: '', trials: '' };
    if (off) {
      if (request.webhook || `${request.notBetween}${request.report}${request.trials}` !== '')
        throw new CoveyError(
          'invalid',
          '`--off` cannot be combined with options that configure automatic deploys.',
          {
            hint: 'Remove either `--off` or the other options.',
          },
        );
      // Else the compose file would have it follow again.
      if (record.follow) await kv.put(`${FOLLOW_PREFIX}${app}`, OFF, signal);
      else await kv.remove(`${FOLLOW_PREFIX}${app}`, undefined, signal);
      logger.info({ app, by: caller.name }, 'Automatic deploys were disabled for the app');
      return about;
    }
    if (request.asDeclared) {
      if (!record.follow)
        throw new CoveyError('refused', `The compose file of ${app} does not enable automatic deploys.`, {
          hint: 'Add `x-covey: { follow: true }` to the compose file and deploy the app, or omit `--as-declared`.',
        });
      const told = await changeFollow(kv, app, signal, (before) => {
        const declared = declaredFollow(undefined, record);
        // Their try-outs go with them, whoever has said that there are any.
        return declared && { ...declared, requests: before?.requests ?? [] };
      });
      logger.info(
        { app, by: caller.name },
        "Automatic deploys now use the settings in the app's compose file",
      );
      return { ...about, ...(told && saidOf(told)) };
    }
    const hours = askedHours(request.notBetween, request.zone);
    const trials = askedTrials(request.trials);
    if (trials && record.trial)
      throw new CoveyError('invalid', `${app} is a preview, so it cannot have previews of its own.`, {
        hint: `Run the command for the original app, ${record.trial.of}.`,
      });
    if (request.reportOtherHost && caller.role === 'tenant')
      throw new CoveyError('denied', 'A tenant cannot report commit statuses to another host.', {
        hint: 'Ask an operator to run this command.',
      });
    const report = reportOf(request, record.repo_url);
    if (report && !(await vault.find({ app, owner: record.owner, name: API_TOKEN }, signal)))
      throw new CoveyError(
        'refused',
        `${app} has no secret ${API_TOKEN}, which covey needs to call the git server's API.`,
        {
          hint: `Create an API token on the git server, and pass it to \`covey secret set ${app} ${API_TOKEN} --trim\`.`,
        },
      );
    const id = randomUUID();
    const made = request.webhook ? await vault.derive(purposeOf(app, id), undefined, signal) : undefined;
    const { user: by = caller.name, role } = caller;
    const next = await changeFollow(kv, app, signal, (before) => ({
      ...(before ?? { passed: [], requests: [] }),
      declared: undefined,
      by,
      role,
      since: new Date().toISOString(),
      asked: later(before),
      ...(hours !== undefined && { hours: hours ?? undefined }),
      ...(report !== undefined && { report: report ?? undefined, reportError: undefined }),
      ...(trials !== undefined && { trials: trials ?? undefined }),
      ...(made && { webhook: { key: made.key, id } }),
    }));
    logger.info({ app, by: caller.name }, 'Automatic deploys were enabled for the app');
    return {
      ...about,
      ...(next && saidOf(next)),
      ...(made && { url: `https://${node}:${port}${HOOKS}${encodeURIComponent(app)}`, secret: made.secret }),
      ...(record.follow && { warningDetails: [overriddenWarning(app, next?.webhook !== undefined)] }),
    };
  };
}

function overriddenWarning(app: string, hasWebhook: boolean): Problem {
  return createWarning('follow-overridden', {
    app,
    message: `This command overrides \`x-covey.follow\` in the compose file of ${app}. Later changes to that key have no effect.`,
    fix: `To use the compose file's settings again, run \`covey follow ${app} --as-declared\`.${hasWebhook ? ' That also removes the webhook.' : ''}`,
  });
}

const saidOf = ({ hours, report = '', trials = '' }: Follow) => ({
  notBetween: hours ? formatHours(hours) : '',
  report,
  trials,
});

/** Null: none any more; undefined: as before. */
function reportOf(
  { report, reportOtherHost }: FollowRequest__Output,
  repo: string,
): string | null | undefined {
  if (report === '') return undefined;
  return report === 'none' ? null : parseApi(report, repo, { anyHost: reportOtherHost });
}

const purposeOf = (app: string, id: string): string => `webhook ${app} ${id}`;

/** What the git server signs the webhooks of an app with; undefined: it has none. */
export async function hookSecret(
  vault: Pick<Vault, 'derive'>,
  app: string,
  follow: Follow | undefined,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { webhook } = follow ?? {};
  return webhook && (await vault.derive(purposeOf(app, webhook.id), webhook.key, signal)).secret;
}

/** Has an app follow its branch as its compose file says, unless somebody has said otherwise. */
export async function followAsDeclared(
  kv: Pick<Kv, 'get' | 'cas' | 'remove'>,
  { name: app, record }: Pick<Existing, 'name' | 'record'>,
  signal: AbortSignal,
): Promise<void> {
  const key = `${FOLLOW_PREFIX}${app}`;
  const entry = await kv.get(key, { signal, consistent: true });
  if (entry?.value === OFF) return;
  const before = entry && followIn(app, entry.value);
  if (!before?.declared || record.follow) {
    await changeFollow(kv, app, signal, (now) => declaredFollow(now, record));
    return;
  }
  // It does not say so any more. Who changes it meanwhile means it.
  await kv.remove(key, entry?.modifyIndex, signal);
}

/** Has the master look for a newer commit now. Does nothing for an app that does not follow. */
export async function askToLook(
  kv: Pick<Kv, 'get' | 'cas'>,
  app: string,
  signal: AbortSignal,
): Promise<void> {
  await changeFollow(kv, app, signal, (before) => before && { ...before, asked: later(before) });
}

/**
 * Writes down what the git server has told of merge requests, in its order. Their app's master
 * makes the try-outs.
 */
export async function hearOf(
  kv: Pick<Kv, 'get' | 'cas'>,
  app: string,
  told: readonly ToldRequest[],
  signal: AbortSignal,
): Promise<void> {
  await changeFollow(kv, app, signal, (before) => {
    if (before === undefined) return undefined;
    let requests: readonly MergeRequest[] = before.requests;
    for (const each of told) requests = heard(requests, each, Date.now()) ?? requests;
    return { ...before, requests: [...requests] };
  });
}

/** The commit that an operator does not want any more is not deployed by itself. */
export async function passOver(
  kv: Pick<Kv, 'get' | 'cas'>,
  app: string,
  commit: string,
  signal: AbortSignal,
): Promise<void> {
  await changeFollow(kv, app, signal, (before) => before && passingOver(before, commit));
}

/** Higher than before, also by a clock that was set back. */
const later = (before: Follow | undefined): number => Math.max(Date.now(), (before?.asked ?? 0) + 1);

/**
 * Changes what is kept of an app that follows, by what it is at that moment; undefined: nothing.
 * Gives what it is then.
 */
export async function changeFollow(
  kv: Pick<Kv, 'get' | 'cas'>,
  app: string,
  signal: AbortSignal,
  change: (before: Follow | undefined) => Follow | undefined,
): Promise<Follow | undefined> {
  const key = `${FOLLOW_PREFIX}${app}`;
  for (;;) {
    const entry = await kv.get(key, { signal, consistent: true });
    const before = entry && followIn(app, entry.value);
    const next = change(before);
    const value = next && formatFollow(next);
    if (value === undefined || value === entry?.value) return next;
    if ((await kv.cas(key, value, entry?.modifyIndex ?? 0, signal)) !== undefined) return next;
    signal.throwIfAborted();
  }
}

/** What can't be read has nothing followed; each peer's log says so. */
function followIn(app: string, value: string): Follow | undefined {
  try {
    return parseFollow(app, value);
  } catch {
    return undefined; // as it says above
  }
}

/** As Consul's leader knows it; undefined: the app does not follow. */
export async function loadFollow(
  kv: Pick<Kv, 'get'>,
  app: string,
  signal: AbortSignal,
): Promise<Follow | undefined> {
  const entry = await kv.get(`${FOLLOW_PREFIX}${app}`, { signal, consistent: true });
  return entry && followIn(app, entry.value);
}
