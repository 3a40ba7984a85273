import { newestOperations, type PastOperation, parseOperations } from '../../app/history.ts';
import { APP_PREFIX, OPERATIONS_PREFIX } from '../../app/keys.ts';
import { loadHistory } from '../../engine/operations/log.ts';
import type { PastOperation as PastOperationMessage } from '../../generated/covey/v1/PastOperation.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { type Problem, problemText } from '../../lib/problem.ts';
import type { Handlers } from '../../rpc/handler.ts';
import type { Deps } from '../deps.ts';
import { statusProblem } from './reasons.ts';

const DEFAULT = 20;
const MOST = 1_000;

type Named = PastOperation & { app: string };

export function history({ kv }: Pick<Deps, 'kv'>): Handlers['Cluster']['History'] {
  return async ({ app, limit }, { signal }) => {
    if (limit < 0 || limit > MOST) {
      throw new CoveyError('invalid', `${limit} is not a valid limit for the number of operations.`, {
        hint: `Use a limit from 1 to ${MOST}.`,
      });
    }
    const { operations, problems } = app === '' ? await all() : { operations: await of(app), problems: [] };
    return {
      operations: newestOperations(operations, limit || DEFAULT).map(told),
      details: problems,
      problems: problems.map(problemText),
    };

    async function of(name: string): Promise<Named[]> {
      const found = await loadHistory(kv, name, signal);
      if (found) return found;
      if (await kv.get(`${APP_PREFIX}${name}`, { signal })) return [];
      throw new CoveyError('not-found', `There is no app ${name}, and no history under that name.`, {
        hint: 'Run `covey apps` to list the apps, or `covey history` to list the operations of all apps.',
      });
    }

    /** A history that cannot be read hinders no other. */
    async function all(): Promise<{ operations: Named[]; problems: Problem[] }> {
      const operations: Named[] = [];
      const problems: Problem[] = [];
      for (const { key, value } of await kv.list(OPERATIONS_PREFIX, { signal })) {
        const name = key.slice(OPERATIONS_PREFIX.length);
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

/** As a reply has it. */
export function told({ from, to, error, ...operation }: Named): PastOperationMessage {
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
