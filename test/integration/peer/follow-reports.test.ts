import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { parseFollow } from '../../../src/app/follow.ts';
import { recordSchema } from '../../../src/app/record.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { createReports, type Report } from '../../../src/peer/follow/reports.ts';
import { newKey } from '../../../src/secrets/cipher.ts';
import { createVault } from '../../../src/secrets/vault.ts';
import { plainKv } from '../../support/plain-kv.ts';

const { signal } = new AbortController();
const app = 'shop_main.11111';
const commit = 'd75f3884f7aa0f1e2d3c4b5a69788796a5b4c3d2';

/** A git server with an API at that path, which answers with that status. */
async function gitServer(
  path: string,
  status = 201,
  { first = [] as number[], reply = '{}', repo = '' } = {},
) {
  const asked: object[] = [];
  const server = createServer(async (request, response) => {
    const { authorization, 'private-token': token } = request.headers;
    asked.push({ url: request.url, by: authorization ?? token, body: await json(request) });
    response.writeHead(first.shift() ?? status, status === 302 ? { location: '/elsewhere' } : {}).end(reply);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(async () => {
    server.closeAllConnections();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  const key = newKey();
  const keys = { of: async () => key, make: async () => key, spread: async () => [] };
  const vault = createVault({ node: 'n1', kv: plainKv(), keys });
  const said: string[] = [];
  const logger = createLogger({ level: 'warn' }, { write: (line: string) => void said.push(line) });
  const tellServer = createReports({ vault, logger, retryDelaysMs: [1, 1] });
  const follow = parseFollow(
    app,
    JSON.stringify({ by: 'alice', role: 'admin', report: `http://127.0.0.1:${port}${path}` }),
  );
  const record = recordSchema.parse({
    repo_url: repo || `http://127.0.0.1:${port}/house/shop.git`,
    branch: 'main',
    master: 'n1',
  });
  return {
    asked,
    said,
    token: () => vault.set({ app, name: 'git-server-token' }, Buffer.from('secret\n'), 'alice', signal),
    tell: (state: Report['state'], text: string, url?: string, ref?: string) =>
      tellServer({ app, tokenOf: app, follow, record }, { commit, state, text, url, ref }, signal),
  };
}

it.each([
  ['GitHub', '', `/repos/house/shop/statuses/${commit}`, 'token secret', 'context', 'failure'],
  ['Gitea', '/api/v1', `/api/v1/repos/house/shop/statuses/${commit}`, 'token secret', 'context', 'failure'],
  ['GitLab', '/api/v4', `/api/v4/projects/house%2Fshop/statuses/${commit}`, 'secret', 'name', 'failed'],
])('%s is told how the deploy of a commit goes, each state once', async (_, path, url, by, name, failed) => {
  const { asked, said, token, tell } = await gitServer(path);
  await token();
  for (let at = 0; at < 2; at++) await tell('pending', 'Deploying.');
  await tell('failure', `web exited with 3${'.'.repeat(200)}`, 'https://shop.example.com');
  const about = { [name]: `covey/${app}` };
  const long = `web exited with 3${'.'.repeat(122)}…`;
  expect(asked).toEqual([
    { url, by, body: { ...about, state: 'pending', description: 'Deploying.' } },
    { url, by, body: { ...about, state: failed, description: long, target_url: 'https://shop.example.com' } },
  ]);
  expect(said).toEqual([]);
});

it('what the server refuses, or where it leads, is told by the log, without the token', async () => {
  for (const [status, why] of [
    [403, 'HTTP 403'],
    [302, 'fetch failed'],
  ] as const) {
    const { asked, said, token, tell } = await gitServer('/api/v1', status);
    await tell('pending', 'Deploying.');
    expect(said.join()).toContain(`${app} has no secret git-server-token.`);
    await token();
    await tell('pending', 'Deploying.');
    expect(asked).toHaveLength(1);
    expect(said).toHaveLength(2);
    expect(said[1]).toContain(`The git server did not accept a commit status: ${why}`);
    expect(said[1]).not.toContain('secret');
  }
});

it.each([
  ['/git/api/v1', 'http://127.0.0.1/git/team/shop.git', '/git/api/v1/repos/team/shop'],
  ['/a/gitlab/api/v4', 'http://127.0.0.1/a/gitlab/team/shop', '/a/gitlab/api/v4/projects/team%2Fshop'],
  ['/git/api/v1', 'git@127.0.0.1:git/shop.git', '/git/api/v1/repos/git/shop'],
  ['/git/api/v1', 'http://127.0.0.1/github/shop.git', '/git/api/v1/repos/github/shop'],
])('an API at %s gets the repository %s without its path prefix', async (path, repo, url) => {
  const { asked, token, tell } = await gitServer(path, 201, { repo });
  await token();
  await tell('success', 'Deployed.');
  expect(asked).toMatchObject([{ url: `${url}/statuses/${commit}` }]);
});

it.each([409, 429, 503])('retries a final status after the response %d', async (status) => {
  const { asked, said, token, tell } = await gitServer('/api/v4', 201, { first: [status, status] });
  await token();
  expect(await tell('success', 'Deployed.')).toBeUndefined();
  expect([asked.length, said]).toEqual([3, []]);
});

it.each([
  [403, false, 1],
  [502, true, 3],
])('returns the message of a response %d, without the token', async (status, isTransient, requests) => {
  const reply = '{"message": "No access for secret"}';
  const { asked, token, tell } = await gitServer('/api/v4', status, { reply });
  await token();
  const message = `HTTP ${status}: No access for [token]`;
  expect(await tell('success', 'Deployed.')).toEqual({ message, isTransient });
  expect(asked).toHaveLength(requests);
});

it('treats the response of GitLab to a repeated pending status as success', async () => {
  const reply = '{"message": "Cannot transition status via :enqueue from :pending"}';
  const { said, token, tell } = await gitServer('/api/v4', 400, { reply });
  await token();
  await tell('pending', 'Deploying.');
  expect(said).toEqual([]);
});

it.each([
  ['/api/v4', { state: 'canceled', ref: 'cart' }],
  ['/api/v1', { state: 'error' }],
])('sends a canceled status to %s as %j', async (path, body) => {
  const { asked, token, tell } = await gitServer(path);
  await token();
  await tell('canceled', 'Superseded.', undefined, 'cart');
  expect(asked).toMatchObject([{ body }]);
});
