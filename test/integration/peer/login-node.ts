import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeAll } from 'vitest';
import { loadConfig } from '../../../src/config/load.ts';
import { createSessions } from '../../../src/handlers/access/sessions.ts';
import { whoAmI } from '../../../src/handlers/access/users.ts';
import { startAccess } from '../../../src/peer/access.ts';
import { createLogin } from '../../../src/peer/login/login.ts';
import { createNodePages } from '../../../src/peer/pages.ts';
import type { Handlers } from '../../../src/rpc/handler.ts';
import { memoryOf } from '../../support/memory.ts';
import { kv, useConsul } from '../../support/one-consul.ts';
import { type Company, startCompany } from './login-provider.ts';
import { cleanup, node1, start, useCertificates } from './server-clients.ts';
import { logger } from './support.ts';

/** Where people open the pages. */
export const SITE = 'https://covey.example.com';
const groups = { zoe: ['devs', 'admins'], ben: ['interns'], anna: ['devs'] };

export let company: Company;
export let folder: string;

/** For a file of tests: a company's provider of logins, and a Consul. */
export function useCompany(): void {
  useCertificates();
  useConsul();
  beforeAll(async () => {
    company = await startCompany(node1, { redirects: [`${SITE}/signed-in`], groups });
    folder = await mkdtemp(join(tmpdir(), 'covey-sign-in-'));
    await writeFile(join(folder, 'secret'), 'a secret: +/\n');
    await writeFile(join(folder, 'ca.pem'), node1.ca);
    return async () => {
      company.close();
      await rm(folder, { recursive: true });
    };
  });
  afterEach(async () => {
    for (const { key } of await kv.list('covey/')) await kv.remove(key);
  });
}

/** A node with these settings, by the one Consul. */
export async function startNode(
  login: Record<string, string> = {},
  Cluster: Partial<Handlers['Cluster']> = {},
) {
  const settings = loadConfig({
    readFile: () => undefined,
    hostname: 'node1',
    env: {
      COVEY_LOGIN_ISSUER: company.issuer,
      COVEY_LOGIN_CLIENT: 'covey',
      COVEY_LOGIN_SITES: SITE,
      COVEY_LOGIN_SECRET_FILE: join(folder, 'secret'),
      COVEY_LOGIN_CA: join(folder, 'ca.pem'),

      COVEY_LOGIN_SCOPES: 'openid profile groups',
      COVEY_LOGIN_ROLES: '{"admins": "admin", "devs": "viewer"}',
      ...login,
    },
  }).login;
  const stopping = new AbortController();
  const state = await mkdtemp(join(tmpdir(), 'covey-access-'));
  const access = await startAccess({ state, kv, logger, signal: stopping.signal });
  cleanup.add(async () => {
    stopping.abort();
    await access.done;
    await rm(state, { recursive: true });
  });
  const sessions = createSessions({ kv, logger, authority: () => node1.ca });
  const pages = createNodePages({
    node: 'node1',
    ca: () => node1.ca,
    access,
    logger,
    signOut: sessions.end,
    guests: createLogin({ settings, access, sessions, logger }),
    answerHook: (_, response) => response.writeHead(404).end(),
    listens: () => ({ host: '127.0.0.1', port: served.port }),
  });
  cleanup.add(() => pages.close());
  const WhoAmI = whoAmI({ memory: memoryOf({}) });
  const served = await start(
    { Cluster: { WhoAmI, ...Cluster } },
    { ...access, takesTokens: () => true, onBrowser: pages.take },
  );
  const ask = async (path: string, body: object = {}, key?: string) => {
    const said = JSON.stringify(body);
    const headers = { 'content-length': Buffer.byteLength(said), ...(key && { 'x-covey-key': key }) };
    const asking = request({
      port: served.port,
      path: `/api/${path}`,
      method: 'POST',
      headers,
      ca: node1.ca,
    });
    asking.end(said);
    const [response] = (await once(asking, 'response')) as [IncomingMessage];
    return JSON.parse((await text(response)).trim());
  };
  const begin = async () => (await ask('sign-in/begin', { site: SITE })).reply;
  const finish = (answer: URL, kept: object) =>
    ask('sign-in/finish', { site: SITE, query: answer.search.slice(1), kept });
  /** The whole way of somebody in. */
  const signIn = async (name: string) => {
    const { url, kept } = await begin();
    return await finish(await company.signIn(url, name), kept);
  };
  return { port: served.port, ask, begin, finish, signIn };
}
