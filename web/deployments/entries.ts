import type { AppReply__Output as AppReply } from '../../src/generated/covey/v1/AppReply.ts';
import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import type { PastRelease__Output as PastRelease } from '../../src/generated/covey/v1/PastRelease.ts';
import type { ReleaseChange__Output as ReleaseChange } from '../../src/generated/covey/v1/ReleaseChange.ts';
import type { StatusLabel } from '../facts.ts';
import { t } from '../i18n.ts';

/** An attempt to create a release. */
export interface Deployment {
  /** The request ID of the operation, which is also the ID of its release. */
  id: string;
  /** In Unix milliseconds. */
  at: number;
  state: 'running' | 'live' | 'replaced' | 'failed' | 'cancelled';
  kind: string;
  by: string;
  commit: string;
  /** Set while the release is retained. */
  release?: PastRelease | undefined;
  /** Set while the operation is in the history. */
  operation?: PastOperation | undefined;
  change?: ReleaseChange | undefined;
}

/** The operations that create a release. */
const DEPLOY_KINDS = ['deploy', 'update', 'rollback'];

export const DEPLOYMENT_STATES: Record<Deployment['state'], StatusLabel> = {
  running: { word: t('In progress'), tone: 'busy' },
  live: { word: t('Current'), tone: 'ok' },
  replaced: { word: t('Replaced'), tone: 'neutral' },
  failed: { word: t('Failed'), tone: 'bad' },
  cancelled: { word: t('Cancelled'), tone: 'warn' },
};

export const shortCommit = (commit: string): string => commit.slice(0, 7);

/** Merges an app's releases with its running and unsuccessful deploys, newest first. */
export function listDeployments(
  { releases, lock }: Pick<AppReply, 'releases' | 'lock'>,
  operations: readonly PastOperation[],
  changes: readonly ReleaseChange[],
): Deployment[] {
  const byId = new Map<string, Deployment>();
  for (const operation of operations) {
    const { id, begun: at, operation: kind, by, commit, outcome } = operation;
    if (outcome === 'done' || !DEPLOY_KINDS.includes(kind)) continue;
    byId.set(id, {
      id,
      at,
      kind,
      by,
      commit,
      operation,
      state: outcome === 'cancelled' ? 'cancelled' : 'failed',
    });
  }
  if (lock?.requestId && DEPLOY_KINDS.includes(lock.operation)) {
    const { requestId: id, since: at, operation: kind, by } = lock;
    byId.set(id, { id, at, kind, by, commit: '', state: 'running' });
  }
  for (const release of releases) {
    const { deployId: id, deployedAt: at, commit, endedAt } = release;
    const operation = operations.findLast((each) => each.id === id && each.outcome === 'done');
    const { operation: kind = 'deploy', by = '' } = operation ?? {};
    const change = changes.find(({ deployId }) => deployId === id);
    byId.set(id, {
      id,
      at,
      kind,
      by,
      commit,
      release,
      operation,
      change,
      state: endedAt === 0 ? 'live' : 'replaced',
    });
  }
  return [...byId.values()].sort((a, b) => b.at - a.at);
}

/** Returns a title that names the main change of a deployment. */
export function deploymentTitleOf({ kind, commit, operation, change }: Deployment): string {
  const { fromMaster, toMaster, takeover } = operation ?? {};
  if (kind === 'rollback') return t('Rollback');
  if (kind === 'update') return t('Image update');
  const isSameCode = change?.previousCommit === commit;
  if (change?.subject && !isSameCode) return change.subject;
  if (fromMaster && toMaster && fromMaster !== toMaster)
    return takeover ? t('Failover to {}', toMaster) : t('Move to {}', toMaster);
  if (!isSameCode) return t('Deployment');
  const changed = change.settings.map((setting) => setting.kind);
  if (changed.includes('variable')) return t('Variables changed');
  return changed.includes('domain') ? t('Domains changed') : t('Redeployment');
}
