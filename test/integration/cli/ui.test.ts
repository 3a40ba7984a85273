import { once } from 'node:events';
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import type { RpcHandlers } from '../../../src/rpc/handler.ts';
import { covey, deployProgress, peerArgs, plan, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

interface Operation {
  id: string;
  ended?: number;
  outcome?: object;
  error?: { code: string; message: string };
}

/**
 * Runs `covey ui` against a fake peer, and returns functions that call its API as a browser does.
 */
async function startUi(Cluster: Partial<RpcHandlers['Cluster']>, extraArgs: string[] = []) {
  const served = await startFakePeer({ async *Watch() {}, ...Cluster });
  const running = covey(['ui', '--url', ...peerArgs(served), ...extraArgs]);
  onTestFinished(() => void running.kill('SIGKILL'));
  const address = new URL(String((await running[Symbol.asyncIterator]().next()).value));
  const key = address.hash.slice(1);
  const post = async (
    path: string,
    body: object,
    headers: Record<string, string> = { 'x-covey-key': key },
  ) => {
    const options = { method: 'POST', headers, body: JSON.stringify(body) };
    return fetch(new URL(`/api/${path}`, address), options);
  };
  const lines = async (path: string, body: object) =>
    (await (await post(path, body)).text())
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
  /** Reads the live stream of operations until `select` returns a value. */
  const watchOperations = async <Found>(
    select: (operations: Operation[]) => Found | undefined,
  ): Promise<Found> => {
    const response = await post('live', {});
    let rest = '';
    for await (const part of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
      const parts = (rest + part).split('\n');
      rest = parts.pop() ?? '';
      for (const line of parts) {
        const found = select(JSON.parse(line).reply.operations);
        if (found) return found;
      }
    }
    throw new Error('it ended');
  };
  const until = (matches: (operation: Operation) => boolean) => watchOperations((all) => all.find(matches));
  const idsOf = () => watchOperations((all) => all.map(({ id }) => id));
  return { running, served, address, post, lines, until, idsOf };
}

test('forwards calls and their errors, and rejects unsupported calls and oversized requests', async () => {
  const { lines, until } = await startUi({
    Apps: async () => ({ apps: [{ name: plan.app }] }),
    async *Logs() {
      for (const line of ['one', 'zwei ü']) yield { line: Buffer.from(line) };
    },
  });
  expect(await lines('Apps', {})).toMatchObject([{ reply: { apps: [{ name: plan.app }] } }]);
  expect(await lines('Logs', { app: plan.app })).toMatchObject([
    { reply: { line: 'one' } },
    { reply: { line: 'zwei ü' } },
  ]);
  expect(await lines('App', { app: 'nobody' })).toMatchObject([{ error: { code: expect.any(String) } }]);
  // The web UI cannot run commands, rotate the key of the secrets, or reach inherited properties or other services.
  for (const path of ['Exec', 'RotateSecrets', 'constructor', 'Peer/Hello'])
    expect(await lines(path, {})).toMatchObject([
      { error: { message: `The web UI does not support the call ${path}.` } },
    ]);
  expect(await lines('Apps', { app: 'x'.repeat(1_000_000) })).toMatchObject([
    { error: { message: 'The request body must be a JSON object of at most 1000000 characters.' } },
  ]);
  await lines('begin', { method: 'SetUser', request: {} });
  expect(await until(({ ended }) => ended !== undefined)).toMatchObject({
    error: { code: 'invalid', message: 'The web UI does not support the operation SetUser.' },
  });
});

test('rejects API requests without the key, and requests for another host name', async () => {
  const { address, post } = await startUi({ Apps: async () => ({ apps: [] }) });
  const page = await fetch(new URL('/', address));
  expect(page.headers.get('content-security-policy')).toContain("default-src 'none'");
  expect(await page.text()).toContain('<title>covey</title>');
  expect((await fetch(new URL('/../package.json', address))).status).toBe(404);
  expect((await post('Apps', {}, {})).status).toBe(403);
  const other = await post('Apps', {}, { 'x-covey-key': 'x'.repeat(32) });
  expect(other.status).toBe(403);
  expect(await other.json()).toMatchObject({
    error: { message: 'This key belongs to another `covey ui` process.' },
  });
  expect((await fetch(new URL('/api/Apps', address))).status).toBe(405);
  // An attacker's host name that resolves to this machine.
  const { promise, resolve, reject } = Promise.withResolvers<number | undefined>();
  const headers = { host: 'evil.example' };
  request(address, { headers }, (response) => {
    response.resume();
    resolve(response.statusCode);
  })
    .on('error', reject)
    .end();
  expect(await promise).toBe(421);
});

test('opens the browser with a page that only the user can read, not with the key', async () => {
  const served = await startFakePeer({ async *Watch() {} });
  const home = await mkdtemp(join(tmpdir(), 'covey-home-'));
  onTestFinished(() => rm(home, { recursive: true }));
  // Like a browser that stays open: covey must neither wait for it nor stop it.
  const browser = '#!/bin/sh\necho "$@ $$" >$HOME/asked.new; mv $HOME/asked.new $HOME/asked; exec sleep 60\n';
  await writeFile(join(home, 'xdg-open'), browser, { mode: 0o755 });
  const running = covey(['ui', ...peerArgs(served)], { HOME: home, PATH: `${home}:/usr/bin:/bin` });
  onTestFinished(() => void running.kill('SIGKILL'));
  const address = String((await running[Symbol.asyncIterator]().next()).value);
  const page = join(home, `covey-ui-${new URL(address).port}.html`);
  const browserCall = () => readFile(join(home, 'asked'), 'utf8').catch(() => ''); // not started yet
  await expect.poll(browserCall, { timeout: 10_000 }).toMatch(/ \d+\n$/);
  const [argument, pid] = (await browserCall()).trim().split(' ');
  expect(argument).toBe(page);
  expect(await readFile(page, 'utf8')).toContain(`url=${address}"`);
  expect((await stat(page)).mode & 0o777).toBe(0o600);
  // An idle connection does not prevent the shutdown.
  const idleSocket = connect(Number(new URL(address).port), '127.0.0.1');
  await once(idleSocket, 'connect');
  running.kill('SIGINT');
  expect((await running).exitCode).toBe(0);
  await expect(stat(page)).rejects.toThrow('ENOENT');
  expect(process.kill(Number(pid))).toBe(true);
});

test.each([
  [
    'covey ui receives Ctrl-C',
    'SIGINT',
    'covey: Waiting for running operations to finish. Press Ctrl-C again to cancel them.',
  ],
  ['the terminal is closed', 'SIGHUP', ''],
] as const)('an operation continues after the tab is closed and %s', async (_, signal, stderr) => {
  let receivedId: string | undefined;
  const resume = Promise.withResolvers<void>();
  const { lines, until, running } = await startUi({
    Apps: async () => ({ apps: [] }),
    App: async () => {
      throw new CoveyError('unavailable', 'node2 does not answer');
    },
    async *Deploy({ requestId }) {
      receivedId = requestId;
      yield deployProgress[0] ?? {};
      await resume.promise;
      yield* deployProgress.slice(1);
    },
  });
  const [{ reply }] = await lines('begin', { method: 'Deploy', request: { repo: 'r', branch: 'b' } });
  expect(await until((operation) => 'plan' in operation)).toMatchObject({
    id: reply.id,
    plan: { app: plan.app },
  });
  expect(receivedId).toBe(reply.id);
  // This error switches later calls to another peer, but does not affect the running deploy.
  expect(await lines('App', { app: plan.app })).toMatchObject([{ error: { code: 'unavailable' } }]);
  const ended = until(({ outcome }) => outcome !== undefined);
  running.kill(signal);
  // During shutdown, new operations are rejected, but the web UI can still read the cluster's
  // state.
  const late = async () => {
    const [{ reply: next }] = await lines('begin', { method: 'Destroy', request: {} });
    return (await until(({ id, error }) => id === next.id && error !== undefined)).error?.message;
  };
  await expect.poll(late).toBe('Cannot start the operation: `covey ui` is shutting down.');
  expect(await lines('Apps', {})).toMatchObject([{ reply: { apps: [] } }]);
  resume.resolve();
  expect(await ended).toMatchObject({ outcome: { deployId: 'id-1' }, output: ['Step 1'] });
  expect(await running).toMatchObject({ exitCode: 0, stderr });
});

test('cancels an operation on request, and lists it with its error until it is dismissed', async () => {
  const { lines, until, idsOf } = await startUi({
    async *Deploy(_, { signal }) {
      yield deployProgress[0] ?? {};
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
    },
  });
  const [{ reply }] = await lines('begin', { method: 'Deploy', request: {} });
  await until((operation) => 'plan' in operation);
  await lines('cancel', { id: reply.id });
  expect(await until(({ ended }) => ended !== undefined)).toMatchObject({
    error: { code: 'cancelled', message: 'The operation was cancelled.' },
  });
  // A finished operation stays listed until any tab dismisses it. A running one cannot be
  // dismissed.
  const [{ reply: next }] = await lines('begin', { method: 'Deploy', request: {} });
  await lines('forget', { id: reply.id });
  await lines('forget', { id: next.id });
  expect(await idsOf()).toEqual([next.id]);
});

test('switches to another peer if the current one stops', async () => {
  const other = await startFakePeer({ Apps: async () => ({ apps: [{ name: 'by-the-other' }] }) });
  const { lines, served } = await startUi({ Apps: async () => ({ apps: [] }) }, peerArgs(other));
  expect(await lines('Apps', {})).toMatchObject([{ reply: { apps: [] } }]);
  await served.stop(0);
  await expect
    .poll(() => lines('Apps', {}), { timeout: 30_000 })
    .toMatchObject([{ reply: { apps: [{ name: 'by-the-other' }] } }]);
});

test('reports a port that is in use or invalid', async () => {
  const { address, served } = await startUi({});
  const { exitCode, stderr } = await covey(['ui', '--url', '--port', address.port, ...peerArgs(served)]);
  expect({ exitCode, stderr }).toEqual({
    exitCode: 69,
    stderr: expect.stringContaining(`Cannot serve the web UI at 127.0.0.1:${address.port}: `),
  });
  expect((await covey(['ui', '--port', '0', ...peerArgs(served)])).stderr).toContain(
    '"0" is not a valid port',
  );
});

test("follows another user's operation by its ID until it fails", async () => {
  const requests: object[] = [];
  const { lines } = await startUi({
    async *Steps(request) {
      requests.push(request);
      yield* deployProgress;
      throw new CoveyError('failed', 'The build fails');
    },
  });
  const replies = await lines('follow', { app: plan.app, id: 'id-1' });
  expect(requests).toEqual([{ app: plan.app, id: 'id-1', inlineFailure: true }]);
  expect(replies.at(-2)).toMatchObject({
    reply: { id: 'id-1', plan: { app: plan.app }, steps: { 'build@node1': { state: 'DONE' } } },
  });
  expect(replies.at(-1)).toMatchObject({ error: { code: 'failed', message: 'The build fails' } });
});

test('returns traffic counts as numbers, including -1 for periods without data', async () => {
  const site = { host: 'shop.example.com', requests: [-1, 4], errors: [-1, 0], slowMs: [-1, 12] };
  const { lines } = await startUi({ Traffic: async () => ({ sites: [site], since: 1_800_000_000_000 }) });
  expect(await lines('Traffic', { app: plan.app })).toEqual([
    {
      reply: {
        sites: [site],
        since: 1_800_000_000_000,
        services: [],
        problems: [],
        certificates: [],
        intervalMs: 0,
        past: [],
      },
    },
  ]);
});
