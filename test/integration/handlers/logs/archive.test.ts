// Docker's log files go through the collector into the archive, and are searched there.

import { randomBytes } from 'node:crypto';
import { appendFile, mkdir, mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { aptInstall } from '../../../../lab/host/apt.ts';
import { type LogArchive, openLogArchive } from '../../../../src/handlers/logs/archive.ts';
import { type LogCollector, openLogCollector } from '../../../../src/handlers/logs/collector.ts';
import { entryTimeOf } from '../../../../src/handlers/logs/entries.ts';
import { nodeRequestsHandler, nodeSearchLogsHandler } from '../../../../src/handlers/logs/node-search.ts';
import { DAY_MS } from '../../../../src/lib/durations.ts';
import { createLogger } from '../../../../src/lib/logger.ts';

const START = Date.parse('2027-03-01T03:00:00Z');
const SOURCE = { service: 'web', container: 'shop-web-1' };
const appNamed = (name: string, fields = {}) => ({ name, record: { created_at: 1, ...fields } }) as never;
const shop = appNamed('shop');

let root: string;
let archive: LogArchive;
let collector: LogCollector;
let containerIds: string[];

const logOf = (id: string) => join(root, 'containers', id, `${id}-json.log`);
const dockerLine = (text: string, minute: number) =>
  `${JSON.stringify({ log: `${text}\n`, stream: 'stdout', time: new Date(START + minute * 60_000).toISOString() })}\n`;

async function write(id: string, text: string): Promise<void> {
  await mkdir(join(root, 'containers', id), { recursive: true });
  await appendFile(logOf(id), text);
}

const openCollector = () =>
  openLogCollector({
    archive,
    stateFile: join(root, 'positions.json'),
    containersDirectory: join(root, 'containers'),
    caddyContainer: 'covey-caddy',
    containers: () =>
      containerIds.map((id) => ({
        id,
        name: id === 'caddy' ? 'covey-caddy' : SOURCE.container,
        service: 'web',
        project: id === 'caddy' ? 'covey' : 'shop',
        startedAt: new Date(START),
      })) as never,
    apps: () => [shop],
    logger: createLogger({ level: 'silent' }),
  });

async function search(request = {}, app = shop): Promise<string[]> {
  const handler = nodeSearchLogsHandler({
    node: 'n1',
    archive,
    collector,
    engine: {} as never,
    findApp: async () => app,
  });
  const all = { app: '', services: [], container: '', since: '', until: '', pattern: '', ...request };
  const events = handler(all as never, { signal: AbortSignal.timeout(30_000) } as never);
  return Array.fromAsync(events, ({ line, warning }) => warning ?? String(line?.line));
}

beforeAll(() => aptInstall(['zstd']));
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'covey-logs-'));
  archive = openLogArchive(join(root, 'logs'));
  containerIds = ['a'];
  collector = await openCollector();
});
afterEach(async () => {
  await collector.close();
  await rm(root, { recursive: true });
});

it('archives the last lines of a container that was removed with its files', async () => {
  await write('a', dockerLine('first', 0));
  await collector.collect();
  await write('a', dockerLine('last words', 1));
  await rm(join(root, 'containers/a'), { recursive: true });
  containerIds = ['b'];
  await write('b', dockerLine('next release', 2));
  expect(await search()).toEqual(['first', 'last words', 'next release']);
});

it('archives each line once across a rotation, a partial write and a restart', async () => {
  const third = dockerLine('three', 2);
  await write('a', dockerLine('one', 0));
  await search();
  await write('a', dockerLine('two', 1));
  await rename(logOf('a'), `${logOf('a')}.1`);
  await write('a', third.slice(0, 10));
  expect(await search()).toEqual(['one', 'two']);
  await collector.close();
  collector = await openCollector();
  await write('a', third.slice(10));
  expect(await search()).toEqual(['one', 'two', 'three']);
});

it('selects lines by minute and by a pattern that does not see their times', async () => {
  await write('a', ['Error 1', 'fine', 'error 2027', 'error 3'].map(dockerLine).join(''));
  expect(await search({ since: '2027-03-01T03:01', until: '2027-03-01T03:02' })).toEqual([
    'fine',
    'error 2027',
  ]);
  expect(await search({ pattern: '^error' })).toEqual(['Error 1', 'error 2027', 'error 3']);
  expect(await search({ pattern: '2027' })).toEqual(['error 2027']);
  expect(await search({ tail: 1 })).toEqual(['error 3']);
  await expect(search({ pattern: '(' })).rejects.toMatchObject({ code: 'invalid' });
});

it('shows the lines to the renamed app, and not to a later app with the name', async () => {
  await write('a', dockerLine('private', 0));
  await search();
  expect(await search({}, appNamed('store', { former_names: [{ name: 'shop' }] }))).toEqual(['private']);
  expect(await search({}, appNamed('shop', { created_at: 2 }))).toEqual([]);
});

it('takes space from the largest log first, reports the gap, and deletes lines after 14 days', async () => {
  containerIds = [];
  const quiet = appNamed('quiet');
  const entry = (text: string, minute: number) => ({
    time: entryTimeOf((START + minute * 60_000) * 1_000),
    flag: 'o',
    text,
  });
  await archive.add(quiet, SOURCE, [entry('rare', 0)]);
  for (const minute of [1, 2, 3])
    await archive.add(shop, SOURCE, [entry(randomBytes(30_000).toString('hex'), minute)]);
  await archive.sweep([shop, quiet], 50_000, START + DAY_MS);
  expect(await search({}, quiet)).toEqual(['rare']);
  expect(await search()).toEqual([
    expect.stringContaining('from 2027-03-01T03:01:00Z until 2027-03-01T03:02:00Z may be missing on n1'),
    expect.stringMatching(/^\w{60000}$/),
  ]);
  await archive.sweep([shop, quiet], 50_000, START + 15 * DAY_MS);
  expect([await search(), await search({}, quiet)]).toEqual([[], []]);
});

it('returns the last matches from several files, and reports a file that is damaged', async () => {
  for (const minute of [0, 1, 2]) {
    await write(
      'a',
      ['error', 'fine', 'error']
        .map((text, at) => dockerLine(`${text} ${minute}.${at}`, minute + at / 10))
        .join(''),
    );
    await search();
  }
  expect(await search({ pattern: 'error', tail: 3 })).toEqual(['error 1.2', 'error 2.0', 'error 2.2']);
  await writeFile((await archive.list(shop))[1]?.path ?? '', 'not zstd');
  expect(await search({ pattern: 'fine' })).toEqual([
    expect.stringContaining('Lines of shop-web-1 may be missing on n1: zstd'),
    'fine 0.1',
    'fine 2.1',
  ]);
});

it("archives the requests in Caddy's output without their queries, also if Docker has split a line", async () => {
  const access = (uri: string, app = 'shop') =>
    JSON.stringify({
      logger: `http.log.access.${app}`,
      request: {
        client_ip: '192.0.2.7',
        method: 'GET',
        host: 'shop.lab',
        uri,
        headers: { Big: ['x'.repeat(99)] },
      },
      status: 200,
      duration: 0.012,
    });
  const split = access('/large');
  const start = JSON.stringify({
    log: split.slice(0, 90),
    stream: 'stdout',
    time: new Date(START).toISOString(),
  });
  const others = [split.slice(90), access('/cart?token=secret'), access('/', 'other'), '{"msg":"reloaded"}'];
  containerIds = ['caddy'];
  await write('caddy', `${start}\n`);
  await collector.flushRequests();
  await write('caddy', others.map(dockerLine).join(''));
  const deps = { node: 'n1', archive, collector, engine: {} as never, findApp: async () => shop };
  const query = { app: 'shop', since: '', until: '', pattern: '', tail: 10 };
  const { requests } = await nodeRequestsHandler(deps)(
    query as never,
    { signal: AbortSignal.timeout(30_000) } as never,
  );
  expect(requests).toMatchObject([
    { client: '192.0.2.7', path: '/large', durationMs: 12 },
    { path: '/cart', status: 200 },
  ]);
});

it('searches many files with two processes, and keeps their order, the limit and the errors', async () => {
  for (let minute = 0; minute < 12; minute += 1) {
    const time = entryTimeOf((START + minute * 60_000) * 1_000);
    const texts = [`match ${minute}`, 'other', ...(minute === 2 ? ['only early'] : [])];
    await archive.add(
      shop,
      SOURCE,
      texts.map((text) => ({ time, flag: 'o', text })),
    );
  }
  await write('a', '');
  const all = Array.from({ length: 12 }, (_, minute) => `match ${minute}`);
  expect(await search({ pattern: 'match' })).toEqual(all);
  expect(await search({ pattern: 'match', tail: 2 })).toEqual(all.slice(-2));
  expect(await search({ pattern: 'early' })).toEqual(['only early']);
  expect(await search({ pattern: 'absent' })).toEqual([]);
  await expect(search({ pattern: '(' })).rejects.toThrow('The pattern is not valid');
  await writeFile((await archive.list(shop))[0]?.path ?? '', 'damaged');
  expect(await search({ pattern: 'match' })).toEqual([
    expect.stringContaining('may be missing'),
    ...all.slice(1),
  ]);
});
