import { ADMINS_ONLY, assertRole } from '../../../access/rules.ts';
import { formatHours, parseHoursChange } from '../../../app/hours.ts';
import type { BackupStoreReply } from '../../../generated/covey/v1/BackupStoreReply.ts';
import { CoveyError, ignoreCode } from '../../../lib/errors.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import type { BackupDeps } from '../catalog.ts';
import type { BackupStoreSettings } from './store.ts';

/**
 * Handles `BackupStore`, which returns the store's settings. Only an admin can ask for its secrets.
 */
export function backupStoreHandler({
  backups,
}: Pick<BackupDeps, 'backups'>): RpcHandlers['Cluster']['BackupStore'] {
  return async ({ reveal }, { caller, signal }) => {
    if (reveal) assertRole({ does: "read the backup store's password", staff: ADMINS_ONLY }, caller);
    const settings = await backups.find(signal);
    if (!settings || !['admin', 'peer'].includes(caller.role)) return replyOf(settings);
    // The settings are shown even if the secret is lost, so that it can be set again.
    const opened = await backups.open(signal).catch(ignoreCode('not-found')).catch(ignoreCode('invalid'));
    const { password = '', credentials = {} } = opened?.repository ?? {};
    return {
      ...replyOf(settings),
      credentialNames: Object.keys(credentials),
      ...(reveal && { password, credentials }),
    };
  };
}

export function setBackupStoreHandler({
  backups,
  logger,
}: Pick<BackupDeps, 'backups' | 'logger'>): RpcHandlers['Cluster']['SetBackupStore'] {
  return async ({ limit, between, zone, ...change }, { signal, caller }) => {
    if (change.url === 'off') {
      const { every, prove, keep, adopt, readOnly } = change;
      if (every || prove || keep || between || adopt || readOnly || limit !== undefined)
        throw new CoveyError(
          'invalid',
          '`off` removes the backup store, so it cannot be used with other options.',
          {
            hint: 'To stop only the scheduled backups, run `covey backup store --every off`.',
          },
        );
      const url = await backups.remove(signal);
      logger.info({ url, by: caller.name }, 'Removed the backup store');
      const reuse = `The existing backups stay in ${url}. To use them again, run \`covey backup store ${shellQuote(url ?? '')} --adopt\`.`;
      return { warnings: url === undefined ? [] : [reuse] };
    }
    const hours = parseHoursChange(between, zone);
    const settings = await backups.set({ ...change, limit, hours }, caller.name, signal);
    const { url, every, prove, keep } = settings;
    logger.info({ url, every, prove, keep, by: caller.name }, 'Configured the backup store');
    return { ...replyOf(settings), warnings: settings.warnings };
  };
}

function replyOf(settings: BackupStoreSettings | undefined): BackupStoreReply {
  if (settings === undefined) return {};
  const { url, every, prove, keep, limit, hours, changed, by, readOnly = false } = settings;
  return { url, every, prove, keep, limit, between: hours ? formatHours(hours) : '', changed, by, readOnly };
}
