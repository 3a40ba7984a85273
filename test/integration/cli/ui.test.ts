import { once } from 'node:events';
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import type { Handlers } from '../../../src/rpc/handler.ts';
import { at, covey, messages, plan, start, useCertificates } from './runs.ts';

useCertificates();

interface Operation {
  id: string;
  ended?: number;
  outcome?: object;
  error?: { code: string; message: string };
}

/** The pages of a cluster that answers so, as somebody has them who has opened the address. */
async function opened(Cluster: Partial<Handlers['Cluster']>, more: string[] = []) {
  const served = await start({ async *Watch() {}, ...Cluster });
  const running = covey(['ui', '--url', ...at(served), ...more]);
  onTestFinished(() => void running.kill('SIGKILL'));
  const address = new URL(String((await running[Symbol.asyncIterator]().next()).value));
  const key = address.hash.slice(1);
  const ask = async (
    path: string,
    body: object,
    headers: Record<string, string> = { 'x-covey-key': key },
  ) => {
    const options = { method: 'POST', headers, body: JSON.stringify(body) };
    return fetch(new URL(`/api/${path}`, address), options);
  };
  const lines = async (path: string, body: object) =>
    (await (await ask(path, body)).text())
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
  /** What the pages are told of operations, until something is found in it. */
  const told = async <Found>(look: (operations: Operation[]) => Found | undefined): Promise<Found> => {
    const response = await ask('live', {});
    let rest = '';
    for await (const part of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
      const parts = (rest + part).split('\n');
      rest = parts.pop() ?? '';
      for (const line of parts) {
        const found = look(JSON.parse(line).reply.operations);
        if (found) return found;
      }
    }
    throw new Error('it ended');
  };
  const until = (isSo: (operation: Operation) => boolean) => told((all) => all.find(isSo));
  const idsOf = () => told((all) => all.map(({ id }) => id));
  return { running, served, address, ask, lines, until, idsOf };
}

test('the pages ask the cluster, and an error comes as covey says it', async () => {
  const { lines, until } = await opened({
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
  // A terminal is no page, and neither is what every object has. Secrets are not theirs.
  for (const path of ['Exec', 'SetSecret', 'constructor', 'Peer/Hello'])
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

test('only who has the address gets anything, and no page of somebody else', async () => {
  const { address, ask } = await opened({ Apps: async () => ({ apps: [] }) });
  const page = await fetch(new URL('/', address));
  expect(page.headers.get('content-security-policy')).toContain("default-src 'none'");
  expect(await page.text()).toContain('<title>covey</title>');
  expect((await fetch(new URL('/../package.json', address))).status).toBe(404);
  expect((await ask('Apps', {}, {})).status).toBe(403);
  const other = await ask('Apps', {}, { 'x-covey-key': 'x'.repeat(32) });
  expect(other.status).toBe(403);
  expect(await other.json()).toMatchObject({
    error: { message: 'This key belongs to another `covey ui` process.' },
  });
  expect((await fetch(new URL('/api/Apps', address))).status).toBe(405);
  // A name of his that leads to this machine.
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

test('the browser is started with a page that its user alone may read, not with the key', async () => {
  const served = await start({ async *Watch() {} });
  const home = await mkdtemp(join(tmpdir(), 'covey-home-'));
  onTestFinished(() => rm(home, { recursive: true }));
  // As a browser that stays open: covey neither waits for it nor ends it.
  const browser = '#!/bin/sh\necho "$@ $$" >$HOME/asked.new; mv $HOME/asked.new $HOME/asked; exec sleep 60\n';
  await writeFile(join(home, 'xdg-open'), browser, { mode: 0o755 });
  const running = covey(['ui', ...at(served)], { HOME: home, PATH: `${home}:/usr/bin:/bin` });
  onTestFinished(() => void running.kill('SIGKILL'));
  const address = String((await running[Symbol.asyncIterator]().next()).value);
  const page = join(home, `covey-ui-${new URL(address).port}.html`);
  const asked = () => readFile(join(home, 'asked'), 'utf8').catch(() => ''); // not started yet
  await expect.poll(asked, { timeout: 10_000 }).toMatch(/ \d+\n$/);
  const [given, pid] = (await asked()).trim().split(' ');
  expect(given).toBe(page);
  expect(await readFile(page, 'utf8')).toContain(`url=${address}"`);
  expect((await stat(page)).mode & 0o777).toBe(0o600);
  // Somebody who connects and says nothing does not keep it from ending.
  const silent = connect(Number(new URL(address).port), '127.0.0.1');
  await once(silent, 'connect');
  running.kill('SIGINT');
  expect((await running).exitCode).toBe(0);
  await expect(stat(page)).rejects.toThrow('ENOENT');
  expect(process.kill(Number(pid))).toBe(true);
});

test.each([
  [
    'covey is to end',
    'SIGINT',
    'covey: Waiting for running operations to finish. Press Ctrl-C again to cancel them.',
  ],
  ['its terminal is closed', 'SIGHUP', ''],
] as const)('an operation goes on when the page is closed, and when %s', async (_, signal, stderr) => {
  let asked: string | undefined;
  const goOn = Promise.withResolvers<void>();
  const { lines, until, running } = await opened({
    Apps: async () => ({ apps: [] }),
    App: async () => {
      throw new CoveyError('unavailable', 'node2 does not answer');
    },
    async *Deploy({ requestId }) {
      asked = requestId;
      yield messages[0] ?? {};
      await goOn.promise;
      yield* messages.slice(1);
    },
  });
  const [{ reply }] = await lines('begin', { method: 'Deploy', request: { repo: 'r', branch: 'b' } });
  expect(await until((operation) => 'plan' in operation)).toMatchObject({
    id: reply.id,
    plan: { app: plan.app },
  });
  expect(asked).toBe(reply.id);
  // This looks for another peer for what is asked next, and leaves the deploy where it is.
  expect(await lines('App', { app: plan.app })).toMatchObject([{ error: { code: 'unavailable' } }]);
  const ended = until(({ outcome }) => outcome !== undefined);
  running.kill(signal);
  // Pages begin nothing more, which would keep it from ending, and go on showing the cluster.
  const late = async () => {
    const [{ reply: next }] = await lines('begin', { method: 'Destroy', request: {} });
    return (await until(({ id, error }) => id === next.id && error !== undefined)).error?.message;
  };
  await expect.poll(late).toBe('Cannot start the operation: `covey ui` is shutting down.');
  expect(await lines('Apps', {})).toMatchObject([{ reply: { apps: [] } }]);
  goOn.resolve();
  expect(await ended).toMatchObject({ outcome: { deployId: 'id-1' }, output: ['Step 1'] });
  expect(await running).toMatchObject({ exitCode: 0, stderr });
});

test('it is undone where somebody gives it up, and says why it did not work', async () => {
  const { lines, until, idsOf } = await opened({
    async *Deploy(_, { signal }) {
      yield messages[0] ?? {};
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
    },
  });
  const [{ reply }] = await lines('begin', { method: 'Deploy', request: {} });
  await until((operation) => 'plan' in operation);
  await lines('cancel', { id: reply.id });
  expect(await until(({ ended }) => ended !== undefined)).toMatchObject({
    error: { code: 'cancelled', message: 'The operation was cancelled.' },
  });
  // Until somebody has read it, on whichever page.
  const [{ reply: next }] = await lines('begin', { method: 'Deploy', request: {} });
  await lines('forget', { id: reply.id });
  await lines('forget', { id: next.id });
  expect(await idsOf()).toEqual([next.id]);
});

test('another peer answers where the one that was asked is gone', async () => {
  const other = await start({ Apps: async () => ({ apps: [{ name: 'by-the-other' }] }) });
  const { lines, served } = await opened({ Apps: async () => ({ apps: [] }) }, at(other));
  expect(await lines('Apps', {})).toMatchObject([{ reply: { apps: [] } }]);
  await served.stop(0);
  await expect
    .poll(() => lines('Apps', {}), { timeout: 30_000 })
    .toMatchObject([{ reply: { apps: [{ name: 'by-the-other' }] } }]);
});

test('a port that is taken, and pages that nobody has made, are told', async () => {
  const { address, served } = await opened({});
  const { exitCode, stderr } = await covey(['ui', '--url', '--port', address.port, ...at(served)]);
  expect({ exitCode, stderr }).toEqual({
    exitCode: 69,
    stderr: expect.stringContaining(`Cannot serve the web UI at 127.0.0.1:${address.port}: `),
  });
  expect((await covey(['ui', '--port', '0', ...at(served)])).stderr).toContain('"0" is not a valid port');
});

test('an operation of somebody else is followed by its id, up to how it ends', async () => {
  const asked: object[] = [];
  const { lines } = await opened({
    async *Steps(request) {
      asked.push(request);
      yield* messages;
      throw new CoveyError('failed', 'The build fails');
    },
  });
  const said = await lines('follow', { app: plan.app, id: 'id-1' });
  expect(asked).toEqual([{ app: plan.app, id: 'id-1' }]);
  expect(said.at(-2)).toMatchObject({
    reply: { id: 'id-1', plan: { app: plan.app }, steps: { 'build@node1': { state: 'DONE' } } },
  });
  expect(said.at(-1)).toMatchObject({ error: { code: 'failed', message: 'The build fails' } });
});

test('what sites were asked comes as numbers, also where nobody has counted', async () => {
  const site = { host: 'shop.example.com', requests: [-1, 4], errors: [-1, 0], slowMs: [-1, 12] };
  const { lines } = await opened({ Traffic: async () => ({ sites: [site], since: 1_800_000_000_000 }) });
  expect(await lines('Traffic', { app: plan.app })).toEqual([
    {
      reply: {
        sites: [site],
        since: 1_800_000_000_000,
        services: [],
        problems: [],
        certificates: [],
        past: [],
      },
    },
  ]);
});
