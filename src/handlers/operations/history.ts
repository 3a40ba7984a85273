import { newestOperations, type PastOperation, parseOperations } from '../../app/history.ts';
import { APP_PREFIX, AUDIT_KEY, OPERATIONS_PREFIX } from '../../app/keys.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import { loadHistory } from '../../engine/operations/log.ts';
import type { PastOperation as PastOperationMessage } from '../../generated/covey/v1/PastOperation.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { type Problem, problemText } from '../../lib/problem.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';

const DEFAULT_HISTORY_LIMIT = 20;
const MAX_HISTORY_LIMIT = 1_000;

type AppOperation = PastOperation & { app: string };

export function historyHandler({ kv }: Pick<ClusterContext, 'kv'>): RpcHandlers['Cluster']['History'] {
  return async ({ app, limit, withAudit }, { signal, caller }) => {
    if (limit < 0 || limit > MAX_HISTORY_LIMIT) {
      throw new CoveyError('invalid', `${limit} is not a valid limit for the number of operations.`, {
        hint: `Use a limit from 1 to ${MAX_HISTORY_LIMIT}.`,
      });
    }
    const { operations, problems } =
      app === '' ? await loadForAllApps() : { operations: await loadForApp(app), problems: [] };
    return {
      operations: newestOperations(operations, limit || DEFAULT_HISTORY_LIMIT).map(toPastOperationMessage),
      details: problems,
      problems: problems.map(problemText),
    };

    async function loadForApp(name: string): Promise<AppOperation[]> {
      const found = await loadHistory(kv, name, signal);
      if (found) return found;
      if (await kv.get(`${APP_PREFIX}${name}`, { signal })) return [];
      throw new CoveyError('not-found', `There is no app ${name}, and no history under that name.`, {
        hint: 'Run `covey app list` to list the apps, or `covey app history` to list the operations of all apps.',
      });
    }

    /** Loads all histories. An unreadable history is reported as a problem and skipped. */
    async function loadForAllApps(): Promise<{ operations: AppOperation[]; problems: Problem[] }> {
      const operations: AppOperation[] = [];
      const problems: Problem[] = [];
      const histories = await kv.list(OPERATIONS_PREFIX, { signal });
      // The audit log names users and tokens, which only admins may list.
      const showsAudit = withAudit && ['admin', 'peer'].includes(caller.role);
      const audit = showsAudit ? await kv.get(AUDIT_KEY, { signal }) : undefined;
      for (const { key, value } of audit ? [...histories, audit] : histories) {
        const name = key === AUDIT_KEY ? '' : key.slice(OPERATIONS_PREFIX.length);
        try {
          operations.push(...parseOperations(key, value).map((each) => ({ ...each, app: name })));
        } catch (thrown) {
          const { message } = asCoveyError(thrown);
          const fix = `Delete the key \`${key}\` in Consul. The next operation starts a new history.`;
          problems.push(statusProblem('history-unknown', { app: name, message, fix }));
        }
      }
      return { operations, problems };
    }
  };
}

export function toPastOperationMessage({
  from,
  to,
  error,
  ...operation
}: AppOperation): PastOperationMessage {
  return {
    ...operation,
    errorCode: error?.code ?? '',
    errorMessage: error?.message ?? '',
    fromMaster: from?.master ?? '',
    fromSlave: from?.slave ?? '',
    toMaster: to?.master ?? '',
    toSlave: to?.slave ?? '',
  };
}
