import { singleLine } from './output-block.ts';
import { type Problem, problemText } from './problem.ts';

/** The reasons of all warnings, by kind. "Warnings" in docs/reference/problems.md explains each one. */
export const WARNING_REASONS = {
  compose: [
    'no-routes',
    'no-longer-allowed',
    'key-ignored',
    'engine-too-old',
    'variable-unset',
    'env-file-empty',
    'file-not-deployed',
    'service-json-rejected',
    'path-missing',
    'build-unavailable',
    'docker-socket',
    'host-network',
    'service-unreachable',
    'upstream-protocol',
    'port-on-master',
    'label-not-applied',
    'client-address-hidden',
    'port-forwarded',
    'setting-unused',
    'differs-from-compose',
    'shell-variable-ignored',
  ],
  secret: [
    'secret-unset',
    'secret-source-unset',
    'secret-unused',
    'secret-not-received',
    'secrets-unreadable',
    'variable-unused',
    'variable-visible',
    'variables-differ',
  ],
  volume: [
    'data-not-replicated',
    'release-directory-writable',
    'release-directory-kept',
    'unprotected-writes',
    'data-not-restored',
    'config-not-stored',
    'file-replaced',
    'file-not-replaced',
    'config-edited',
    'database-read-only',
    'database-conversion',
    'database-converted',
    'database-incompatible',
    'volume-removed',
    'volume-not-moved',
    'volume-deleted',
    'volume-saved',
    'volume-not-saved',
    'volume-imported',
    'anonymous-volume-reset',
    'volume-hides-replica',
    'volume-storage-unchanged',
    'volume-has-subvolumes',
    'volume-blocked',
    'volume-in-use',
    'volume-shared',
    'directory-shared',
    'storage-shared',
    'volume-driver-unknown',
    'volume-label-ignored',
    'volume-seeded',
  ],
  restore: [
    'release-rolled-back',
    'setting-rolled-back',
    'volume-restored',
    'volume-replaced',
    'volume-skipped',
    'volume-starts-empty',
    'safety-snapshot',
    'address-not-restored',
    'node-not-checked',
    'backups-not-checked',
    'release-unknown',
  ],
  replica: ['slave-down', 'slave-removed', 'replica-outdated', 'replica-not-compared', 'no-replica-node'],
  failover: [
    'failover-data-loss',
    'failover-test-lacks-path',
    'failover-other-replica',
    'failover-old-master',
    'failover-no-slave',
    'failover-no-majority',
    'failover-no-replica',
    'failover-replica-interval',
    'failover-volume-empty',
    'failover-blocked',
    'failover-service-not-ready',
    'failover-separates',
  ],
  node: [
    'node-not-cleaned',
    'node-skipped',
    'node-not-drained',
    'app-not-moved',
    'architecture-differs',
    'apps-separated',
  ],
  release: [
    'rehearsal-on-master',
    'rehearsal-lacks-data',
    'rehearsal-exceeds-hold',
    'rehearsal-skipped',
    'build-skipped',
    'image-not-updated',
    'images-rebuilt',
    'images-not-shared',
    'images-up-to-date',
    'images-not-checked',
    'repository-unreachable',
    'releases-unreadable',
    'record-restored',
    'quota-exceeded',
    'follow-overridden',
    'follow-needs-sign-in',
    'source-changed',
  ],
  traffic: [
    'slow-stop',
    'start-first-unavailable',
    'client-certificates',
    'requests-not-held',
    'requests-waited',
    'requests-forwarded',
    'host-split',
    'domain-not-pointed',
    'domain-caa',
    'traffic-not-withdrawn',
    'domain-kept',
    'linked-app',
    'link-unusable',
    'link-target-missing',
    'link-interrupted',
    'protection-bypassed',
    'protection-without-tls',
    'entrance-kept-closed',
    'address-list-missing',
    'maintenance-stays-on',
    'drill-load',
    'drill-request-failed',
  ],
  lifecycle: ['app-stops', 'stays-stopped', 'already-stopped', 'already-running'],
  preview: ['preview-offline', 'preview-key-omitted', 'preview-mount-replaced', 'preview-public'],
  backup: [
    'backup-sent-by-master',
    'backup-lacks-release',
    'backup-lacks-image',
    'backup-lacks-volume',
    'backup-of-earlier-app',
    'backup-lacks-path',
    'image-not-restored',
    'retention-failed',
    'verify-node-skipped',
  ],
  operation: [
    'waiting-for-lock',
    'step-failed',
    'step-postponed',
    'hook-failed',
    'address-changed',
    'undo-note',
  ],
} as const;

export type WarningReason = (typeof WARNING_REASONS)[keyof typeof WARNING_REASONS][number];

const KINDS = new Map(
  Object.entries(WARNING_REASONS).flatMap(([kind, reasons]) =>
    reasons.map((reason) => [reason, kind] as const),
  ),
);

/** Returns a warning. A cause that `message` quotes may have several lines, which become one. */
export function createWarning(
  reason: WarningReason,
  fields: Omit<Problem, 'kind' | 'reason' | 'severity'>,
): Problem {
  const kind = KINDS.get(reason) ?? 'operation';
  return { kind, reason, severity: 'warning', ...fields, message: singleLine(fields.message) };
}

export const hasReason = (warning: Pick<Problem, 'reason'>, reason: WarningReason): boolean =>
  warning.reason === reason;

/** Names the node in a warning that is about the state of that node. */
export const warningOnNode = (node: string, warning: Problem): Problem => ({
  ...warning,
  node,
  message: `${node}: ${warning.message}`,
});

/** A list of warnings in the API and in step results. The API and a coordinator of 0.5.0 require the strings. */
export interface WarningFields {
  warnings: string[];
  warningDetails: Problem[];
}

export function warningFields(warnings: readonly Problem[]): WarningFields {
  return { warnings: warnings.map(problemText), warningDetails: [...warnings] };
}

/** Returns the `Progress` message for a warning of an operation on `app`. */
export function warningProgress(app: string, warning: Problem): { warning: string; warningDetail: Problem } {
  return { warning: problemText(warning), warningDetail: { app, ...warning } };
}

/** A received warning. gRPC types its severity as an arbitrary string. */
type ReceivedWarning = Omit<Problem, 'severity'>;

/** Returns the warnings of a plan or a step result. */
export function readWarnings(fields: { warningDetails?: readonly ReceivedWarning[] | undefined }): Problem[] {
  return (fields.warningDetails ?? []).map((each) => ({ ...each, severity: 'warning' }));
}

/** Returns the warning of a `Progress` message, or undefined if it has none. */
export function readProgressWarning(progress: {
  warningDetail?: ReceivedWarning | null | undefined;
}): Problem | undefined {
  return progress.warningDetail ? { ...progress.warningDetail, severity: 'warning' } : undefined;
}

/** Puts warnings with the same reason and fix next to each other, and otherwise keeps the order. */
export function groupWarnings(warnings: readonly Problem[]): Problem[] {
  const byReason = [...Map.groupBy(warnings, ({ reason }) => reason).values()];
  return byReason.flatMap((group) => [...Map.groupBy(group, ({ fix = '' }) => fix).values()].flat());
}
