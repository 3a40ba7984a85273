import { singleLine } from '../lib/output-block.ts';
import type { Problem } from '../lib/problem.ts';

const error = (kind: string) => ({ kind, severity: 'error' }) as const;
const notice = (kind: string) => ({ kind, severity: 'notice' }) as const;

/**
 * The kind and severity of every status problem and notice, by reason. Programs depend on these
 * values, so never rename one. docs/reference/problems.md explains them. `covey status` lists the
 * features' groups of problems in this order.
 */
export const STATUS_REASONS = {
  'consul-unreachable': error('consul'),
  'consul-no-majority': error('consul'),
  'consul-no-leader': error('consul'),
  'record-conflict': error('records'),
  'node-down': error('node'),
  'node-broken': error('node'),
  'peer-unreachable': error('node'),
  'peer-too-old': error('node'),
  'master-unreachable': error('node'),
  'slave-unreachable': error('node'),
  'app-node-unreachable': error('node'),
  'master-down': error('master'),
  'out-of-memory': error('finding'),
  'out-of-processes': error('finding'),
  'crash-loop': error('finding'),
  'store-filled': error('finding'),
  'disk-filled': error('finding'),
  'disk-limit-exceeded': error('finding'),
  'check-failed': error('finding'),
  'cron-job-failed': error('finding'),
  'update-failed': error('finding'),
  'replica-rebuild-failed': error('finding'),
  'history-not-copied': error('finding'),
  'freeze-long': error('finding'),
  'bind-address-missing': error('finding'),
  'link-broken': error('finding'),
  'check-warning': notice('finding'),
  'service-name-ambiguous': notice('finding'),
  'master-not-member': error('member'),
  'slave-not-member': error('member'),
  'node-not-member': error('member'),
  'peer-link-down': error('reach'),
  'record-unreadable': error('service'),
  'proxy-config-rejected': error('service'),
  'swarm-key-invalid': error('service'),
  'container-failing': error('service'),
  'app-paused': error('service'),
  'app-not-running': error('service'),
  'service-down': error('service'),
  'quorum-lost': error('service'),
  'quorum-at-risk': error('service'),
  'quorum-no-leader': error('service'),
  'apps-separated': error('placement'),
  'host-split': error('route'),
  'dns-update-failed': error('dns'),
  'dns-name-not-owned': error('dns'),
  'dns-records-stale': error('dns'),
  'floating-ip-unassigned': error('address'),
  'floating-ip-failing': error('address'),
  'site-failing': error('site'),
  'site-exposed': error('site'),
  'certificate-missing': error('certificate'),
  'certificate-not-renewed': error('certificate'),
  'certificate-order-failed': error('certificate'),
  'purge-paused': error('clock'),
  'volume-blocked': error('volume'),
  'volume-not-on-btrfs': error('volume'),
  'master-damaged': error('volume'),
  'replica-damaged': error('replica'),
  'replication-failed': error('replica'),
  'replica-late': error('replica'),
  'durable-writes-suspended': error('replica'),
  'slave-lost': error('replica'),
  'replica-missing': error('replica'),
  'unprotected-writes': error('data'),
  'discarded-writes': error('snapshot'),
  'failover-blocked': error('failover'),
  'failover-waiting': error('failover'),
  'failover-no-capacity': error('failover'),
  'failover-test-failed': error('failover'),
  'automation-denied': error('follow'),
  'branch-unreadable': error('follow'),
  'commit-not-deployed': error('follow'),
  'preview-failed': error('follow'),
  'preview-unconfined': error('follow'),
  'backup-failing': error('backup'),
  'backup-late': error('backup'),
  'backup-not-scheduled': error('backup'),
  'backup-check-failed': error('backup'),
  'backup-prune-failing': error('backup'),
  'verification-failed': error('backup'),
  'verification-late': error('backup'),
  'node-cordoned': notice('node'),
  'mixed-versions': notice('node'),
  'dns-ttl-longer': notice('dns'),
  'dns-ttl-unknown': notice('dns'),
  'certificate-waiting-for-dns': notice('certificate'),
  'floating-ip-node-unable': notice('address'),
  'maintenance-restored': notice('maintenance'),
  'import-unfinished': notice('import'),
  'diverged-data': notice('snapshot'),
  'nested-subvolumes': notice('volume'),
  'removed-data': notice('snapshot'),
  'rolled-back-data': notice('snapshot'),
  'undone-data': notice('snapshot'),
  'mismatched-data': notice('snapshot'),
  'release-writes': notice('data'),
  'written-files': notice('data'),
  'volume-missing': notice('volume'),
  'failover-no-majority': notice('failover'),
  'failover-no-slave': notice('failover'),
  'failover-pending': notice('failover'),
  'replication-heavy': notice('replica'),
  'replica-same-zone': notice('replica'),
  'apps-apart': notice('placement'),
  'failover-separates': notice('placement'),
  'release-missing': notice('failover'),
  'failover-test-late': notice('failover'),
  'commit-waiting': notice('follow'),
  'releases-unknown': error('query'),
  'lock-unknown': error('query'),
  'history-unknown': error('query'),
  'images-unknown': error('query'),
} as const;

export type StatusReason = keyof typeof STATUS_REASONS;

export const isStatusReason = (reason: string): reason is StatusReason =>
  Object.hasOwn(STATUS_REASONS, reason);

/**
 * Creates a status problem or notice. The message and the fix may end with text from another
 * program or with an output block: `singleLine` joins them, and a missing final period is added.
 */
export function statusProblem(
  reason: StatusReason,
  { message, fix, ...objects }: Omit<Problem, 'kind' | 'reason' | 'severity'>,
): Problem {
  return {
    ...STATUS_REASONS[reason],
    reason,
    ...objects,
    message: asSentence(message),
    ...(fix && { fix: asSentence(fix) }),
  };
}

function asSentence(text: string): string {
  const line = singleLine(text.trim());
  return /[.!?…]$/.test(line) ? line : `${line}.`;
}
