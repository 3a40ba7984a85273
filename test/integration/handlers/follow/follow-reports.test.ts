import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { parseFollow } from '../../../../src/app/follow.ts';
import { recordSchema } from '../../../../src/app/record.ts';
import {
  type CommitStatusReport,
  createCommitStatusSender,
} from '../../../../src/handlers/follow/status-sender.ts';
import { generateSecretKey } from '../../../../src/handlers/secrets/vault/cipher.ts';
import { createVault } from '../../../../src/handlers/secrets/vault/vault.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { fakeKv } from '../../../support/fake-kv.ts';

const { signal } = new AbortController();
const app = 'shop_main.11111';
const commit = 'd75f3884f7aa0f1e2d3c4b5a69788796a5b4c3d2';

/**
 * Starts a fake git server with its API at `path`. It responds with the statuses in `first`, and
 * then always with `status`.
 */
async function startGitServer(
  path: string,
  status = 201,
  { first = [] as number[], reply = '{}', repo = '' } = {},
) {
  const received: object[] = [];
  const server = createServer(async (request, response) => {
    const { authorization, 'private-token': storeToken } = request.headers;
    received.push({ url: request.url, by: authorization ?? storeToken, body: await json(request) });
    response.writeHead(first.shift() ?? status, status === 302 ? { location: '/elsewhere' } : {}).end(reply);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(async () => {
    server.closeAllConnections();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  const key = generateSecretKey();
  const keys = { of: async () => key, make: async () => key, spread: async () => [] };
  const vault = createVault({ node: 'n1', kv: fakeKv(), keys });
  const logLines: string[] = [];
  const logger = createLogger({ level: 'warn' }, { write: (line: string) => void logLines.push(line) });
  const sendStatus = createCommitStatusSender({ vault, logger, retryDelaysMs: [1, 1] });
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
    received,
    logLines,
    token: () => vault.set({ app, name: 'git-server-token' }, Buffer.from('secret\n'), 'alice', signal),
    report: (state: CommitStatusReport['state'], text: string, url?: string, ref?: string) =>
      sendStatus({ app, tokenOf: app, follow, record }, { commit, state, text, url, ref }, signal),
  };
}

it.each([
  ['GitHub', '', `/repos/house/shop/statuses/${commit}`, 'token secret', 'context', 'failure'],
  ['Gitea', '/api/v1', `/api/v1/repos/house/shop/statuses/${commit}`, 'token secret', 'context', 'failure'],
  ['GitLab', '/api/v4', `/api/v4/projects/house%2Fshop/statuses/${commit}`, 'secret', 'name', 'failed'],
])(
  'sends each commit status to %s once and truncates a long description',
  async (_, path, url, credentials, name, failed) => {
    const { received, logLines, token: storeToken, report } = await startGitServer(path);
    await storeToken();
    for (let attempt = 0; attempt < 2; attempt++) await report('pending', 'Deploying.');
    await report('failure', `web exited with 3${'.'.repeat(200)}`, 'https://shop.example.com');
    const contextField = { [name]: `covey/${app}` };
    const truncated = `web exited with 3${'.'.repeat(122)}…`;
    expect(received).toEqual([
      { url, by: credentials, body: { ...contextField, state: 'pending', description: 'Deploying.' } },
      {
        url,
        by: credentials,
        body: {
          ...contextField,
          state: failed,
          description: truncated,
          target_url: 'https://shop.example.com',
        },
      },
    ]);
    expect(logLines).toEqual([]);
  },
);

it('logs a missing token, a rejection and a redirect without revealing the token', async () => {
  for (const [status, reason] of [
    [403, 'HTTP 403'],
    [302, 'fetch failed'],
  ] as const) {
    const { received, logLines, token: storeToken, report } = await startGitServer('/api/v1', status);
    await report('pending', 'Deploying.');
    expect(logLines.join()).toContain(`${app} has no secret git-server-token.`);
    await storeToken();
    await report('pending', 'Deploying.');
    expect(received).toHaveLength(1);
    expect(logLines).toHaveLength(2);
    expect(logLines[1]).toContain(`The git server did not accept a commit status: ${reason}`);
    expect(logLines[1]).not.toContain('secret');
  }
});

it.each([
  ['/git/api/v1', 'http://127.0.0.1/git/team/shop.git', '/git/api/v1/repos/team/shop'],
  ['/a/gitlab/api/v4', 'http://127.0.0.1/a/gitlab/team/shop', '/a/gitlab/api/v4/projects/team%2Fshop'],
  ['/git/api/v1', 'git@127.0.0.1:git/shop.git', '/git/api/v1/repos/git/shop'],
  ['/git/api/v1', 'http://127.0.0.1/github/shop.git', '/git/api/v1/repos/github/shop'],
])("for an API at %s, removes the server's path prefix from the repository %s", async (path, repo, url) => {
  const { received, token: storeToken, report } = await startGitServer(path, 201, { repo });
  await storeToken();
  await report('success', 'Deployed.');
  expect(received).toMatchObject([{ url: `${url}/statuses/${commit}` }]);
});

it.each([409, 429, 503])('retries a final status after the response %d', async (status) => {
  const {
    received,
    logLines,
    token: storeToken,
    report,
  } = await startGitServer('/api/v4', 201, { first: [status, status] });
  await storeToken();
  expect(await report('success', 'Deployed.')).toBeUndefined();
  expect([received.length, logLines]).toEqual([3, []]);
});

it.each([
  [403, false, 1],
  [502, true, 3],
])('returns the message of a response %d, without the token', async (status, isTransient, requests) => {
  const reply = '{"message": "No access for secret"}';
  const { received, token: storeToken, report } = await startGitServer('/api/v4', status, { reply });
  await storeToken();
  const message = `HTTP ${status}: No access for [token]`;
  expect(await report('success', 'Deployed.')).toEqual({ message, isTransient });
  expect(received).toHaveLength(requests);
});

it('treats the response of GitLab to a repeated pending status as success', async () => {
  const reply = '{"message": "Cannot transition status via :enqueue from :pending"}';
  const { logLines, token: storeToken, report } = await startGitServer('/api/v4', 400, { reply });
  await storeToken();
  await report('pending', 'Deploying.');
  expect(logLines).toEqual([]);
});

it.each([
  ['/api/v4', { state: 'canceled', ref: 'cart' }],
  ['/api/v1', { state: 'error' }],
])('sends a canceled status to %s as %j', async (path, body) => {
  const { received, token: storeToken, report } = await startGitServer(path);
  await storeToken();
  await report('canceled', 'Superseded.', undefined, 'cart');
  expect(received).toMatchObject([{ body }]);
});
