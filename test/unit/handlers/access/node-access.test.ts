import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { TOKEN_PREFIX, USER_PREFIX } from '../../../../src/app/keys.ts';
import type { Kv } from '../../../../src/consul/kv.ts';
import { startAccess } from '../../../../src/handlers/access/node-access.ts';
import { asCoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';

let state: string;
beforeEach(async () => {
  state = await mkdtemp(join(tmpdir(), 'covey-access-'));
});
afterEach(() => rm(state, { recursive: true }));

/** The values that Consul returns, by prefix and name. It does not respond for other prefixes. */
type Responses = Record<string, Record<string, string>>;

const CONSUL_DOWN: Responses = {};
const BLOCKED = { anna: '{"role": "viewer", "blocked": true}' };

/** Starts and stops a peer. Returns the role, or the error code, of each of three certificates. */
async function rolesAfterStart(responses: Responses) {
  const watch: Kv['watch'] = async function* (prefix, signal) {
    const stopped = new Promise((resolve) => signal.addEventListener('abort', resolve));
    const values = responses[prefix];
    if (values !== undefined) {
      const entries = Object.entries(values).map(([name, value]) => ({
        key: `${prefix}${name}`,
        value,
        modifyIndex: 1,
        createIndex: 1,
      }));
      yield { index: 1, entries };
    }
    await stopped;
  };
  const stopping = new AbortController();
  const logger = createLogger({ level: 'silent' });
  const access = await startAccess({
    state,
    kv: { watch },
    logger,
    signal: stopping.signal,
    initialLoadTimeoutMs: 20,
  });
  stopping.abort();
  await access.done;
  const roleOf = (name: string, role: string) => {
    try {
      return access.recognise({ certificate: { name, role } }).role;
    } catch (thrown) {
      return asCoveyError(thrown).code;
    }
  };
  return { anna: roleOf('anna', 'operator'), bert: roleOf('bert', 'operator'), node: roleOf('n1', 'peer') };
}

const ONLY_NODES = { anna: 'unavailable', bert: 'unavailable', node: 'peer' };
const ANNA_BLOCKED = { anna: 'denied', bert: 'admin', node: 'peer' };

test('without access.json, only node certificates are accepted until Consul returns the users', async () => {
  expect(await rolesAfterStart(CONSUL_DOWN)).toEqual(ONLY_NODES);
  expect(await rolesAfterStart({ [USER_PREFIX]: BLOCKED })).toEqual(ANNA_BLOCKED);
  expect(await rolesAfterStart(CONSUL_DOWN)).toEqual(ANNA_BLOCKED);
});

test.each([
  ['missing', undefined],
  ['unreadable', 'x'],
])('operators stay denied if access.json is %s and only tokens were read', async (_, text) => {
  if (text !== undefined) await writeFile(join(state, 'access.json'), text);
  expect(await rolesAfterStart({ [TOKEN_PREFIX]: {} })).toEqual(ONLY_NODES);
  expect(await rolesAfterStart(CONSUL_DOWN)).toEqual(ONLY_NODES);
});

test('a cluster without users accepts operators, also after a restart without Consul', async () => {
  const everyone = { anna: 'admin', bert: 'admin', node: 'peer' };
  expect(await rolesAfterStart({ [USER_PREFIX]: {}, [TOKEN_PREFIX]: {} })).toEqual(everyone);
  expect(await rolesAfterStart(CONSUL_DOWN)).toEqual(everyone);
});

test.each([
  ['no users', {}, 'admin'],
  ['a blocked user', BLOCKED, 'denied'],
])('an access.json of version 0.2.0 with %s applies while Consul is down', async (_, users, anna) => {
  await writeFile(join(state, 'access.json'), JSON.stringify({ users, tokens: {} }));
  expect(await rolesAfterStart(CONSUL_DOWN)).toEqual({ anna, bert: 'admin', node: 'peer' });
});
