import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { createDomainMap, mapCommands, parseMap } from '../../../src/proxy/haproxy/domain-map.ts';

const map = (entries: Record<string, string>) => new Map(Object.entries(entries));

it('changes only what differs', () => {
  const live = map({
    'a.example.com': 'node-node1',
    'b.example.com': 'node-node1',
    'c.example.com': 'node-node2',
  });
  const wanted = map({
    'a.example.com': 'node-node1',
    'b.example.com': 'node-node2',
    'd.example.com': 'node-node1',
  });
  expect(mapCommands('/m', live, wanted)).toEqual([
    'set map /m b.example.com node-node2',
    'add map /m d.example.com node-node1',
    'del map /m c.example.com',
  ]);
});

it('reads what show map prints', () => {
  expect(parseMap('0x5581 a.example.com node-node1\n0x5582 b.example.com node-node2\n')).toEqual(
    map({ 'a.example.com': 'node-node1', 'b.example.com': 'node-node2' }),
  );
  expect(parseMap('').size).toBe(0);
});

it('goes ahead as far as there are backends, also to a node to which only visitors are sent', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'covey-map-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const said: string[] = [];
  const runtime = async (line: string) => {
    if (line === 'show backend') return 'node-n1-http\nnode-n1-https';
    if (!line.startsWith('show')) said.push(line);
    return '';
  };
  const path = join(folder, 'domains.map');
  const wanted = map({ 'a.example.com': 'away-node-n1', 'b.example.com': 'away-node-n2' });
  await createDomainMap(path, runtime).putReachable(wanted, new AbortController().signal);
  expect(said).toEqual([`add map ${path} a.example.com away-node-n1`]);
});

it('always ends at what is wanted', () => {
  const maps = fc.dictionary(fc.domain(), fc.constantFrom('n1', 'n2', 'n3')).map(map);
  fc.assert(
    fc.property(maps, maps, (live, wanted) => {
      const now = new Map(live);
      for (const command of mapCommands('/m', live, wanted)) {
        const [verb, , , key = '', value = ''] = command.split(' ');
        if (verb === 'del') now.delete(key);
        else now.set(key, value);
      }
      expect(now).toEqual(wanted);
    }),
  );
});

it('says what HAProxy says to a change that it refuses, and has the file for its next start', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'covey-map-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const runtime = async (line: string) => (line.startsWith('show') ? '' : 'Unknown map identifier.');
  const control = createDomainMap(join(folder, 'domains.map'), runtime);
  const put = control.put(map({ 'a.example.com': 'node-node1' }), new AbortController().signal);
  await expect(put).rejects.toMatchObject({
    code: 'failed',
    message: 'HAProxy rejected an update of the domain map: Unknown map identifier.',
  });
  expect(await readFile(join(folder, 'domains.map'), 'utf8')).toBe('a.example.com node-node1\n');
});

it('where the disk takes no file, HAProxy is told, and the next try writes what is missing', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'covey-map-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const inTheWay = join(folder, 'haproxy');
  await writeFile(inTheWay, '');
  let live = '';
  const runtime = async (line: string) => {
    if (line.startsWith('show')) return live;
    live = '0x1 a.example.com node-node1';
    return '';
  };
  const control = createDomainMap(join(inTheWay, 'domains.map'), runtime);
  const wanted = map({ 'a.example.com': 'node-node1' });
  await expect(control.put(wanted, new AbortController().signal)).rejects.toThrow('domains.map');
  expect(parseMap(live)).toEqual(wanted);
  await rm(inTheWay);
  await control.put(wanted, new AbortController().signal);
  expect(await readFile(join(inTheWay, 'domains.map'), 'utf8')).toBe('a.example.com node-node1\n');
});
