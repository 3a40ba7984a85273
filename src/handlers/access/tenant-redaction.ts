import { mapMessageStrings, type TenantView } from '../../access/tenant-view.ts';
import { STATUS_REASONS } from '../../cluster/status-reasons.ts';
import { WARNING_REASONS } from '../../lib/warnings.ts';

const PROBLEM_CONSTANTS: ReadonlySet<string> = new Set([
  ...Object.entries(STATUS_REASONS).flatMap(([reason, { kind, severity }]) => [reason, kind, severity]),
  ...Object.entries(WARNING_REASONS).flatMap(([kind, reasons]) => [...reasons, kind, 'warning']),
]);

/**
 * Redacts every string of a reply, except the constants of problems and warnings. Otherwise another
 * app's volume named `backup` would corrupt the reason `backup-late`.
 */
export function redactForTenant<T>(reply: T, tenantView: TenantView): T {
  return mapMessageStrings(reply, (text, path) =>
    PROBLEM_CONSTANTS.has(text) ? text : tenantView.redactField(text, path),
  );
}
