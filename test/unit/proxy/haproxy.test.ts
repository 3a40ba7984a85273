import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createHaproxy } from '../../../src/proxy/haproxy/haproxy.ts';
import { createHaproxyCommand } from '../../../src/proxy/haproxy/runtime.ts';
import { createReloadThrottle } from '../../../src/proxy/reload-throttle.ts';
import { fakeClock } from './clock.ts';

const forever = new AbortController().signal;

/**
 * Creates a fake HAProxy that runs the commands of both sockets and, like the real one, loads its
 * files on a reload.
 */
async function setUp() {
  const directory = await mkdtemp(join(tmpdir(), 'covey-haproxy-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const paths = {
    config: join(directory, 'haproxy.cfg'),
    map: join(directory, 'domains.map'),
    serverState: join(directory, 'state'),
  };
  const { clock, advance } = fakeClock();
  const live = {
    asleep: false,
    config: '',
    map: new Map<string, string>(),
    reloads: [] as number[],
    refuses: /no-such/,
    /** The duration of a reload, in milliseconds. */
    takes: 0,
    /** The error codes with which the next connections to the master fail. */
    masterErrors: [] as string[],
  };
  const files = async () => ({
    config: await readFile(paths.config, 'utf8'),
    map: await readFile(paths.map, 'utf8'),
  });
  const start = async () => {
    const { config, map } = await files();
    live.config = config;
    live.map = new Map(
      map.split('\n').flatMap((line) => (line ? [line.split(' ') as [string, string]] : [])),
    );
  };
  const responses: Record<string, () => string> = {
    'show info': () => `description: ${/description (\S+)/.exec(live.config)?.[1] ?? ''}`,
    'show servers state': () => '1',
    'show backend': () =>
      ['# name', ...[...live.config.matchAll(/^backend (\S+)/gm)].map(([, name]) => name)].join('\n'),
    [`show map ${paths.map}`]: () => [...live.map].map(([key, value]) => `0x1 ${key} ${value}`).join('\n'),
  };
  const change = (command: string) => {
    const [verb = '', , , key = '', value = ''] = command.split(' ');
    if (verb === 'del') live.map.delete(key);
    else live.map.set(key, value);
  };
  const haproxy = createHaproxy({
    paths,
    exec: async () => ({ exitCode: 0, stdout: '', stderr: '' }),
    runtime: async (line) => {
      const respond = responses[line];
      if (respond) return respond();
      for (const command of line.split('; ')) change(command);
      return '';
    },
    master: async (_line, _signal, timeoutMs = 5_000) => {
      const code = live.masterErrors.shift();
      if (code)
        throw new CoveyError('unavailable', 'no master', { cause: Object.assign(new Error(), { code }) });
      if (live.takes > timeoutMs) throw new CoveyError('unavailable', 'no answer in time');
      live.reloads.push(clock.now());
      if (live.refuses.test(await readFile(paths.config, 'utf8')))
        return 'Success=0\n--\n[ALERT] (1) : cannot bind';
      if (!live.asleep) await start();
      return 'Success=1';
    },
    pace: createReloadThrottle(clock),
  });
  return { haproxy, live, files, advance, start };
}

const config = (...nodes: string[]) =>
  ['global', ...nodes.flatMap((node) => [`backend node-${node}-http`, `backend node-${node}-https`])].join(
    '\n',
  );
const map = (entries: Record<string, string>) => new Map(Object.entries(entries));

it('times out if a reload succeeds but the new configuration never becomes live', async () => {
  const { haproxy, live } = await setUp();
  live.asleep = true;
  vi.spyOn(AbortSignal, 'timeout').mockImplementation(() => AbortSignal.abort());
  onTestFinished(() => void vi.restoreAllMocks());
  await expect(haproxy.apply({ config: config('n1'), map: map({}) }, forever)).rejects.toMatchObject({
    code: 'unavailable',
    message: 'HAProxy did not load the new configuration in time.',
  });
});

it('repeats a reload that the master drops or refuses while it restarts itself', async () => {
  const { haproxy, live } = await setUp();
  live.masterErrors = ['ECONNRESET', 'ECONNREFUSED'];
  await haproxy.apply({ config: config('n1'), map: map({}) }, forever);
  expect(live.reloads).toHaveLength(1);
});

it('waits for a reload that needs 14 s on a busy machine', async () => {
  const { haproxy, live } = await setUp();
  live.takes = 14_000;
  await haproxy.apply({ config: config('n1'), map: map({}) }, forever);
  expect(live.config).toContain('node-n1-http');
});

it('fails a socket command only if the response exceeds the given timeout', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'covey-haproxy-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const path = join(directory, 'master.sock');
  const slow = createServer(async (socket) => {
    socket.on('error', () => undefined); // a client that timed out has disconnected
    await pause(300); // the delay is what is being tested
    socket.end('Success=1\n');
  }).listen(path);
  onTestFinished(() => void slow.close());
  await once(slow, 'listening');
  const command = createHaproxyCommand(path);
  await expect(command('reload', forever, 50)).rejects.toThrow(`HAProxy is not responding on ${path}.`);
  expect(await command('reload', forever, 20_000)).toBe('Success=1');
});

describe('while a reload waits for the rate limit', () => {
  const afterFirstReload = async () => {
    const all = await setUp();
    const first = { config: config('n1', 'n2'), map: map({ a: 'node-n1', b: 'node-n1', c: 'node-n1' }) };
    await all.haproxy.apply(first, forever);
    expect(all.live.reloads).toEqual([0]);
    return all;
  };
  const desired = {
    config: config('n1', 'n2', 'n3'),
    map: map({ a: 'node-n2', b: 'node-n3', d: 'node-n1', e: 'node-n3' }),
  };

  it('updates the map entries whose backends already exist', async () => {
    const { haproxy, live, files, advance } = await afterFirstReload();
    const before = await files();
    const applied = haproxy.apply(desired, forever);
    const ahead = map({ a: 'node-n2', b: 'node-n1', d: 'node-n1' });
    await vi.waitFor(() => expect(live.map).toEqual(ahead));
    // If HAProxy restarted now, it would load the state that is running.
    const expectedFiles = {
      config: before.config,
      map: [...ahead].map(([key, value]) => `${key} ${value}\n`).join(''),
    };
    await vi.waitFor(async () => expect(await files()).toEqual(expectedFiles));
    await advance(999);
    expect(live.reloads).toEqual([0]);
    await advance(1);
    await applied;
    expect(live.reloads).toEqual([0, 1_000]);
    expect(live.map).toEqual(desired.map);
  });

  it('replaces the pending configuration with a newer one', async () => {
    const { haproxy, live, advance } = await afterFirstReload();
    const newer = new AbortController();
    const rejection = expect(haproxy.apply(desired, forever, newer.signal)).rejects.toMatchObject({
      code: 'cancelled',
    });
    await vi.waitFor(() => expect(live.map.get('a')).toBe('node-n2'));
    newer.abort();
    await rejection;
    const newest = { config: config('n1', 'n4'), map: map({ a: 'node-n4' }) };
    const applied = haproxy.apply(newest, forever);
    await vi.waitFor(() => expect(live.map).toEqual(map({ a: 'node-n2' })));
    await advance(1_000);
    await applied;
    expect(live.reloads).toEqual([0, 1_000]);
    expect(live.map).toEqual(newest.map);
    expect(live.config).toContain('node-n4-http');
  });

  it('applies a change that needs no reload immediately', async () => {
    const { haproxy, live } = await afterFirstReload();
    await haproxy.apply({ config: config('n1', 'n2'), map: map({ a: 'node-n2' }) }, forever);
    expect(live.map).toEqual(map({ a: 'node-n2' }));
    expect(live.reloads).toEqual([0]);
  });
});

it('restores the previous files if HAProxy rejects a reload', async () => {
  const { haproxy, live, files, start, advance } = await setUp();
  const valid = { config: config('n1'), map: map({ a: 'node-n1' }) };
  await haproxy.apply(valid, forever);
  const before = await files();
  const bad = { config: `${config('n1', 'n2')}\nno-such`, map: map({ a: 'node-n1', b: 'node-n2' }) };
  const rejection = expect(haproxy.apply(bad, forever)).rejects.toMatchObject({ code: 'invalid' });
  await advance(1_000);
  await rejection;
  expect(await files()).toEqual(before);
  await start();
  expect(live.map).toEqual(valid.map);
});
