import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeAll } from 'vitest';
import { createSignInEndpoints } from '../../../../src/handlers/access/login/login.ts';
import { createLoginSessions } from '../../../../src/handlers/access/login/sessions.ts';
import { startAccess } from '../../../../src/handlers/access/node-access.ts';
import { whoAmIHandler } from '../../../../src/handlers/access/users.ts';
import { createWebUiServer } from '../../../../src/peer/web-server.ts';
import type { RpcHandlers } from '../../../../src/rpc/handler.ts';
import { loadConfig } from '../../../support/config.ts';
import { kv, useConsul } from '../../../support/consul-fixture.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { cleanup, node1, start, useCertificates } from '../../peer/server-clients.ts';
import { logger } from '../../peer/support.ts';
import { startIdentityProvider, type TestIdentityProvider } from './login-provider.ts';

/** The URL at which users open the web UI. */
export const SITE = 'https://covey.example.com';
const groups = { zoe: ['devs', 'admins'], ben: ['interns'], anna: ['devs'] };

export let company: TestIdentityProvider;
export let tempDir: string;

/** Starts an identity provider and Consul for a test file. */
export function useIdentityProvider(): void {
  useCertificates();
  useConsul();
  beforeAll(async () => {
    company = await startIdentityProvider(node1, { redirects: [`${SITE}/signed-in`], groups });
    tempDir = await mkdtemp(join(tmpdir(), 'covey-sign-in-'));
    await writeFile(join(tempDir, 'secret'), 'a secret: +/\n');
    await writeFile(join(tempDir, 'ca.pem'), node1.ca);
    return async () => {
      company.close();
      await rm(tempDir, { recursive: true });
    };
  });
  afterEach(async () => {
    for (const { key } of await kv.list('covey/')) await kv.remove(key);
  });
}

/** Starts a node with these login settings. All nodes of a test file share one Consul. */
export async function startNode(
  login: Record<string, string> = {},
  Cluster: Partial<RpcHandlers['Cluster']> = {},
) {
  const settings = loadConfig({
    readFile: () => undefined,
    hostname: 'node1',
    env: {
      COVEY_LOGIN_ISSUER: company.issuer,
      COVEY_LOGIN_CLIENT: 'covey',
      COVEY_LOGIN_SITES: SITE,
      COVEY_LOGIN_SECRET_FILE: join(tempDir, 'secret'),
      COVEY_LOGIN_CA: join(tempDir, 'ca.pem'),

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
  const sessions = createLoginSessions({ kv, logger, authority: () => node1.ca });
  const endpoints = createSignInEndpoints({ settings, access, sessions, logger });
  const pages = createWebUiServer({
    node: 'node1',
    ca: () => node1.ca,
    access,
    logger,
    signOut: sessions.end,
    publicEndpoints: () => endpoints,
    handleGitWebhook: (_, response) => response.writeHead(404).end(),
    listens: () => ({ host: '127.0.0.1', port: server.port }),
  });
  cleanup.add(() => pages.close());
  const WhoAmI = whoAmIHandler({ memory: fakeMemory({}) });
  const server = await start(
    { Cluster: { WhoAmI, ...Cluster } },
    { ...access, acceptsTokens: () => true, onBrowser: pages.accept },
  );
  const callApi = async (path: string, body: object = {}, key?: string) => {
    const payload = JSON.stringify(body);
    const headers = { 'content-length': Buffer.byteLength(payload), ...(key && { 'x-covey-key': key }) };
    const outgoing = request({
      port: server.port,
      path: `/api/${path}`,
      method: 'POST',
      headers,
      ca: node1.ca,
    });
    outgoing.end(payload);
    const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
    return JSON.parse((await text(response)).trim());
  };
  const begin = async () => (await callApi('sign-in/begin', { site: SITE })).reply;
  const finish = (callbackUrl: URL, attempt: object) =>
    callApi('sign-in/finish', { site: SITE, query: callbackUrl.search.slice(1), kept: attempt });
  /** Performs the complete sign-in flow for a user. */
  const signIn = async (name: string) => {
    const { url, kept: attempt } = await begin();
    return await finish(await company.signIn(url, name), attempt);
  };
  return { access, settings, port: server.port, ask: callApi, begin, finish, signIn };
}
