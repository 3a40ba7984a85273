import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { createRuntimeMap, mapCommands, parseShownMap } from '../../../src/proxy/haproxy/runtime-map.ts';

const map = (entries: Record<string, string>) => new Map(Object.entries(entries));

it('generates commands only for the entries that differ', () => {
  const live = map({
    'a.example.com': 'node-node1',
    'b.example.com': 'node-node1',
    'c.example.com': 'node-node2',
  });
  const desired = map({
    'a.example.com': 'node-node1',
    'b.example.com': 'node-node2',
    'd.example.com': 'node-node1',
  });
  expect(mapCommands('/m', live, desired)).toEqual([
    'set map /m b.example.com node-node2',
    'add map /m d.example.com node-node1',
    'del map /m c.example.com',
  ]);
});

it('parses the output of "show map"', () => {
  expect(parseShownMap('0x5581 a.example.com node-node1\n0x5582 b.example.com node-node2\n')).toEqual(
    map({ 'a.example.com': 'node-node1', 'b.example.com': 'node-node2' }),
  );
  expect(parseShownMap('').size).toBe(0);
});

it('putReachable adds only entries whose backends exist, including "away-" entries', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'covey-map-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const commands: string[] = [];
  const runtime = async (line: string) => {
    if (line === 'show backend') return 'node-n1-http\nnode-n1-https';
    if (!line.startsWith('show')) commands.push(line);
    return '';
  };
  const path = join(directory, 'domains.map');
  const desired = map({ 'a.example.com': 'away-node-n1', 'b.example.com': 'away-node-n2' });
  await createRuntimeMap(path, runtime).putReachable(desired, new AbortController().signal);
  expect(commands).toEqual([`add map ${path} a.example.com away-node-n1`]);
});

it('generates commands that turn any live map into the desired one', async () => {
  const maps = fc.dictionary(fc.domain(), fc.constantFrom('n1', 'n2', 'n3')).map(map);
  await fc.assert(
    fc.property(maps, maps, (live, desired) => {
      const now = new Map(live);
      for (const command of mapCommands('/m', live, desired)) {
        const [verb, , , key = '', value = ''] = command.split(' ');
        if (verb === 'del') now.delete(key);
        else now.set(key, value);
      }
      expect(now).toEqual(desired);
    }),
  );
});

it("throws HAProxy's error for a rejected update, and still writes the file", async () => {
  const directory = await mkdtemp(join(tmpdir(), 'covey-map-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const runtime = async (line: string) => (line.startsWith('show') ? '' : 'Unknown map identifier.');
  const control = createRuntimeMap(join(directory, 'domains.map'), runtime);
  const put = control.put(map({ 'a.example.com': 'node-node1' }), new AbortController().signal);
  await expect(put).rejects.toMatchObject({
    code: 'failed',
    message: 'HAProxy rejected an update of domains.map: Unknown map identifier.',
  });
  expect(await readFile(join(directory, 'domains.map'), 'utf8')).toBe('a.example.com node-node1\n');
});

it('updates HAProxy even if the file cannot be written, and writes it on the next attempt', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'covey-map-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const blockingFile = join(directory, 'haproxy');
  await writeFile(blockingFile, '');
  let live = '';
  const runtime = async (line: string) => {
    if (line.startsWith('show')) return live;
    live = '0x1 a.example.com node-node1';
    return '';
  };
  const control = createRuntimeMap(join(blockingFile, 'domains.map'), runtime);
  const desired = map({ 'a.example.com': 'node-node1' });
  await expect(control.put(desired, new AbortController().signal)).rejects.toThrow('domains.map');
  expect(parseShownMap(live)).toEqual(desired);
  await rm(blockingFile);
  await control.put(desired, new AbortController().signal);
  expect(await readFile(join(blockingFile, 'domains.map'), 'utf8')).toBe('a.example.com node-node1\n');
});
