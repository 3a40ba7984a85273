import { newestOperations, type PastOperation, parseHistory, type StoredHistory } from '../../app/history.ts';
import { APP_PREFIX, AUDIT_KEY, OPERATIONS_PREFIX } from '../../app/keys.ts';
import { parseMoment } from '../../app/moment.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import { entryIdOf, monthOf, pageKey, parsePage } from '../../engine/operations/history-pages.ts';
import type { HistoryRequest__Output as HistoryRequest } from '../../generated/covey/v1/HistoryRequest.ts';
import type { PastOperation as PastOperationMessage } from '../../generated/covey/v1/PastOperation.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { type Problem, problemText } from '../../lib/problem.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';

const DEFAULT_HISTORY_LIMIT = 20;
const MAX_HISTORY_LIMIT = 1_000;

type AppOperation = PastOperation & { app: string };

type AppHistory = StoredHistory & { app: string };

export function historyHandler({ kv }: Pick<ClusterContext, 'kv'>): RpcHandlers['Cluster']['History'] {
  return async (request, { signal, caller }) => {
    const { app, withAudit } = request;
    const limit = request.limit || DEFAULT_HISTORY_LIMIT;
    if (limit < 0 || limit > MAX_HISTORY_LIMIT) {
      throw new CoveyError('invalid', `${limit} is not a valid limit for the number of operations.`, {
        hint: `Use a limit from 1 to ${MAX_HISTORY_LIMIT}.`,
      });
    }
    const { matches, since, until } = parseFilter(request);
    const problems: Problem[] = [];
    const histories = app === '' ? await loadForAllApps() : await loadForApp();
    let found = histories.flatMap(({ app: name, operations }) => select(name, operations));
    const pages = histories.flatMap((each) => each.pages.map((page) => ({ name: each.app, page })));
    const months = new Set(
      pages
        .map(({ page }) => page.slice(0, since.length))
        .sort()
        .reverse(),
    );
    for (const month of months) {
      if (month < since || found.filter(({ ended }) => monthOf(ended) > month).length >= limit) break;
      const ofMonth = pages.filter(({ page }) => month <= until && page.startsWith(month));
      found = [...(await Promise.all(ofMonth.map(loadPage))).flat(), ...found];
    }
    // An interrupted write leaves an entry in both places.
    const distinct = new Map(found.map((each) => [`${each.app} ${entryIdOf(each)}`, each]));
    return {
      operations: newestOperations([...distinct.values()], limit).map(toPastOperationMessage),
      details: problems,
      problems: problems.map(problemText),
    };

    function select(name: string, operations: readonly PastOperation[]): AppOperation[] {
      return operations.filter(matches).map((each) => ({ ...each, app: name }));
    }

    /** Reports an unreadable key as a problem, and skips it. */
    function unlessUnreadable<T>(name: string, key: string, read: () => T[]): T[] {
      try {
        return read();
      } catch (thrown) {
        const { message } = asCoveyError(thrown);
        const fix = `Delete the key \`${key}\` in Consul. The next operation starts a new history.`;
        problems.push(statusProblem('history-unknown', { app: name, message, fix }));
        return [];
      }
    }

    async function loadPage({ name, page }: { name: string; page: string }): Promise<AppOperation[]> {
      const entry = await kv.get(pageKey(page), { signal });
      return entry ? unlessUnreadable(name, entry.key, () => select(name, parsePage(entry))) : [];
    }

    async function loadForApp(): Promise<AppHistory[]> {
      const entry = await kv.get(`${OPERATIONS_PREFIX}${app}`, { signal });
      if (entry) return [{ ...parseHistory(entry.key, entry.value), app }];
      if (await kv.get(`${APP_PREFIX}${app}`, { signal })) return [];
      throw new CoveyError('not-found', `There is no app ${app}, and no history under that name.`, {
        hint: 'Run `covey app list` to list the apps, or `covey app history` to list the operations of all apps.',
      });
    }

    async function loadForAllApps(): Promise<AppHistory[]> {
      const entries = await kv.list(OPERATIONS_PREFIX, { signal });
      // The audit log names users and tokens, which only admins may list.
      const showsAudit = withAudit && ['admin', 'peer'].includes(caller.role);
      const audit = showsAudit ? await kv.get(AUDIT_KEY, { signal }) : undefined;
      return (audit ? [...entries, audit] : entries).flatMap(({ key, value }) => {
        const name = key === AUDIT_KEY ? '' : key.slice(OPERATIONS_PREFIX.length);
        return unlessUnreadable(name, key, () => [{ ...parseHistory(key, value), app: name }]);
      });
    }
  };
}

/** Returns the test for an entry, and the first and the last month that can have a match. Errors: `invalid`. */
function parseFilter({ by, since, until }: HistoryRequest) {
  const now = Date.now();
  const first = since ? parseMoment(since, now, 'first') / 1_000 : 0;
  const last = until ? parseMoment(until, now, 'last') / 1_000 : undefined;
  const isBy = (name: string) => !by || name === by || name.startsWith(`${by} `);
  return {
    matches: ({ ended, by: name }: PastOperation) => isBy(name) && ended >= first && ended <= (last ?? ended),
    since: monthOf(first),
    until: last === undefined ? '9999' : monthOf(last),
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
    gitCommit: operation.gitCommit ?? operation.commit ?? '',
    errorCode: error?.code ?? '',
    errorMessage: error?.message ?? '',
    fromMaster: from?.master ?? '',
    fromSlave: from?.slave ?? '',
    toMaster: to?.master ?? '',
    toSlave: to?.slave ?? '',
  };
}
