import type { Follow, OpenStatus, WaitingCommit } from '../../app/follow.ts';
import { needsPreviewUpdate } from '../../app/merge-requests.ts';
import type { AppRecord } from '../../app/record.ts';
import { loadRecord } from '../../cluster/records.ts';
import type { Kv } from '../../consul/kv.ts';
import { withoutOutput } from '../../lib/output-block.ts';
import { changeFollow, loadFollow } from './follow.ts';
import { type CommitStatusReport, primarySiteUrlOf, type SendCommitStatus } from './status-sender.ts';

/** During a long outage of the git server, older statuses are dropped. */
const MAX_OPEN_STATUSES = 20;

/** Where the commit statuses of an app, and of the previews that it creates, are sent. */
export interface CommitStatusTarget {
  /** The app in whose follow record the open statuses are stored. */
  owner: string;
  /** The app whose secret is the API token. */
  tokenOf: string;
  /** The git server's API URL, or undefined if statuses are not reported. */
  api: string | undefined;
  record: Pick<AppRecord, 'repo_url' | 'branch' | 'settings' | 'owner'>;
}

/**
 * Sends commit statuses, and stores each one in Consul until the git server has its final state. A
 * commit therefore does not stay pending after an outage, a restart or a move of the app.
 */
export interface CommitStatuses {
  /** Sends a status, and cancels the other pending commits of the same app. */
  set(target: CommitStatusTarget, status: OpenStatus, signal: AbortSignal): Promise<void>;
  /** Sends the final statuses again that the git server has not accepted yet. */
  resend(target: CommitStatusTarget, signal: AbortSignal): Promise<void>;
  /** Finishes the pending statuses whose deploy will not be attempted again. */
  finishAbandoned(target: CommitStatusTarget, signal: AbortSignal): Promise<void>;
}

/**
 * Returns the status of a failed deploy. A preview has no secrets until an operator sets them,
 * which is not the commit's fault. GitHub has no neutral state, and GitLab's can block the merge.
 */
export function failedDeployStatus(
  { why, reason }: Pick<WaitingCommit, 'why' | 'reason'>,
  isPreview: boolean,
): Pick<CommitStatusReport, 'state' | 'text'> {
  if (!isPreview || reason !== 'missing-secret') return { state: 'failure', text: publicText(why) };
  return { state: 'success', text: 'Skipped: no preview was deployed, because its secrets are not set.' };
}

/** Statuses may be public, so they have only the first line of an error, and no program output. */
function publicText(error: string): string {
  const [firstLine = ''] = withoutOutput(error).split('\n');
  return firstLine;
}

const SUPERSEDED = { state: 'canceled', text: 'Not deployed: superseded or withdrawn.' } as const;

const isSameCommit = (a: OpenStatus, b: OpenStatus): boolean => a.app === b.app && a.commit === b.commit;

export function createCommitStatuses(deps: {
  kv: Pick<Kv, 'get' | 'transaction'>;
  sendStatus: SendCommitStatus;
}): CommitStatuses {
  const { kv, sendStatus } = deps;

  const openOf = async ({ owner }: CommitStatusTarget, signal: AbortSignal) =>
    (await loadFollow(kv, owner, signal))?.statuses ?? [];

  /** Returns false if the status is to be sent again later. */
  async function send(target: CommitStatusTarget, status: OpenStatus, signal: AbortSignal): Promise<boolean> {
    const { owner, tokenOf, api, record } = target;
    const update = (change: (open: OpenStatus[]) => Partial<Follow>) =>
      changeFollow(kv, owner, signal, (now) => now && { ...now, ...change(now.statuses ?? []) });
    if (api !== undefined) {
      await update((open) => ({
        statuses: [...open.filter((each) => !isSameCommit(each, status)), status].slice(-MAX_OPEN_STATUSES),
      }));
    }
    const failure = await sendStatus(
      { app: status.app, tokenOf, follow: { report: api }, record },
      status,
      signal,
    );
    const isClosed = api === undefined || (status.state !== 'pending' && !failure?.isTransient);
    const isThis = (each: OpenStatus) => isSameCommit(each, status) && each.state === status.state;
    await update((open) => {
      const statuses = isClosed ? open.filter((each) => !isThis(each)) : open;
      return { statuses: statuses.length > 0 ? statuses : undefined, reportError: failure?.message };
    });
    return !failure?.isTransient;
  }

  /** Returns undefined while the commit is still being deployed, or waits for another attempt. */
  async function outcomeOf(
    { owner }: CommitStatusTarget,
    follow: Follow,
    { app, commit, ref }: OpenStatus,
    signal: AbortSignal,
  ): Promise<Pick<CommitStatusReport, 'state' | 'text' | 'url'> | undefined> {
    const requests = app === owner || !follow.trials ? [] : follow.requests;
    if (requests.some((each) => each.branch === ref && needsPreviewUpdate(each))) return undefined;
    const record = (await loadRecord(kv, app, signal))?.record;
    if (record?.commit === commit)
      return { state: 'success', text: 'Deployed.', url: primarySiteUrlOf(record) };
    const { waiting, passed } = follow;
    if (app !== owner || waiting?.commit !== commit) return SUPERSEDED;
    if (!passed.includes(commit)) return undefined;
    return waiting.failed ? failedDeployStatus(waiting, Boolean(record?.trial)) : SUPERSEDED;
  }

  return {
    async set(target, status, signal) {
      for (const open of await openOf(target, signal)) {
        if (open.app === status.app && open.commit !== status.commit && open.state === 'pending')
          await send(target, { ...open, ...SUPERSEDED }, signal);
      }
      await send(target, status, signal);
    },
    async resend(target, signal) {
      for (const open of await openOf(target, signal)) {
        // One unreachable server must not delay the poll once for each status.
        if (open.state !== 'pending' && !(await send(target, open, signal))) return;
      }
    },
    async finishAbandoned(target, signal) {
      const follow = await loadFollow(kv, target.owner, signal);
      if (follow === undefined) return;
      for (const open of follow.statuses ?? []) {
        const outcome = open.state === 'pending' && (await outcomeOf(target, follow, open, signal));
        if (outcome) await send(target, { ...open, ...outcome }, signal);
      }
    },
  };
}
