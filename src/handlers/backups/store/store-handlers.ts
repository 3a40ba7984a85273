import { formatHours, parseHoursChange } from '../../../app/hours.ts';
import type { BackupStoreReply } from '../../../generated/covey/v1/BackupStoreReply.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import type { BackupDeps } from '../catalog.ts';
import type { BackupStoreSettings } from './store.ts';

/**
 * Handles `BackupStore`, which returns the store's settings without its password or credentials.
 */
export function backupStoreHandler({
  backups,
}: Pick<BackupDeps, 'backups'>): RpcHandlers['Cluster']['BackupStore'] {
  return async (_, { signal }) => replyOf(await backups.find(signal));
}

export function setBackupStoreHandler({
  backups,
  logger,
}: Pick<BackupDeps, 'backups' | 'logger'>): RpcHandlers['Cluster']['SetBackupStore'] {
  return async ({ limit, between, zone, ...change }, { signal, caller }) => {
    if (change.url === 'off') {
      const { every, prove, keep, adopt } = change;
      if (every || prove || keep || between || adopt || limit !== undefined)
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
  const { url, every, prove, keep, limit, hours, changed, by } = settings;
  return { url, every, prove, keep, limit, between: hours ? formatHours(hours) : '', changed, by };
}
