import { afterEach } from 'vitest';
import { type PastOperation, parseOperations } from '../../../../src/app/history.ts';
import {
  APP_PREFIX,
  JOURNAL_PREFIX,
  MAINTENANCE_PREFIX,
  OPERATIONS_PREFIX,
} from '../../../../src/app/keys.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { kv, useConsul } from '../../../support/consul-fixture.ts';

export const APP = 'foo_master.12345';
export const KEY = `${OPERATIONS_PREFIX}${APP}`;
export const logger = createLogger({ level: 'silent' });
export const signal = new AbortController().signal;

export const readHistory = async (app = APP): Promise<PastOperation[]> => {
  const found = await kv.get(`${OPERATIONS_PREFIX}${app}`, { consistent: true });
  return found ? parseOperations(found.key, found.value) : [];
};

/** Returns the app's record with the given master and slave. */
export const record = (master: string, slave: string | null) =>
  parseRecord(APP, JSON.stringify({ repo_url: 'r', branch: 'm', master, slave, commit: `c-${master}` }));

/** Stores a record that places the app on n1. */
export const storeAppOnN1 = () => kv.put(`${APP_PREFIX}${APP}`, JSON.stringify({ ...record('n1', null) }));
/** The history fields of the app's move to n2. */
export const moved = {
  from: { master: 'n1', slave: null },
  to: { master: 'n2', slave: 'n1' },
  commit: 'c-n2',
};

/** Returns the history entry of a successful deploy. */
export const finishedDeploy = (
  id: string,
  at = 2,
  overrides: Partial<PastOperation> = {},
): PastOperation => ({
  id,
  operation: 'deploy',
  by: 'alice',
  coordinator: 'n1',
  begun: 1,
  ended: at,
  outcome: 'done',
  pending: false,
  ...overrides,
});

/** Starts one Consul for the test file, and deletes the keys of each test afterwards. */
export function useHistory(): void {
  useConsul();
  afterEach(async () => {
    for (const prefix of [APP_PREFIX, JOURNAL_PREFIX, MAINTENANCE_PREFIX, OPERATIONS_PREFIX])
      for (const { key } of await kv.list(prefix)) await kv.remove(key);
  });
}
