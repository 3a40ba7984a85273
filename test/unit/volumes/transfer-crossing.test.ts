import { expect, it } from 'vitest';
import { run } from '../../../src/lib/command.ts';
import { createRoute, failure } from '../../../src/volumes/transfer/crossing.ts';

const MB = 1024 * 1024;

type Route = 'plain' | 'packed' | 'quick';

/** How 400 parts go if so many bytes cross a millisecond, and packing leaves that share. */
function ways(packs: boolean, rate: number, share: number) {
  const next = createRoute(packs);
  const counted = { plain: 0, packed: 0, quick: 0 };
  let [at, answer] = [0, next(0, 0, 0)];
  const sizes: number[] = [];
  for (let part = 0; part < 400; part++) {
    const [way, size] = answer.split(' ') as [Route, string];
    const crossed = Number(size) * (way === 'plain' ? 1 : share);
    counted[way] += Number(size);
    sizes.push(Number(size));
    at += crossed / rate;
    answer = next(Number(size), crossed, at);
  }
  const all = counted.plain + counted.packed + counted.quick;
  return { packed: counted.packed / all, quick: counted.quick / all, sizes };
}

it('packs what gets smaller, where the line is the limit', () => {
  expect(ways(true, 10_000, 0.3).packed).toBeGreaterThan(0.8);
  expect(ways(true, 10_000, 1).packed).toBeLessThan(0.1);
  expect(ways(false, 10_000, 0.3).packed).toBe(0);
});

it('packs quickly rather than well on a fast line', () => {
  expect(ways(true, 125_000, 0.5)).toMatchObject({ packed: 0, quick: expect.closeTo(0.9, 0) });
  expect(ways(true, 10_000, 0.5).quick).toBe(0);
});

it('asks rarely on a fast line, and goes in small steps on a slow one', () => {
  expect(Math.max(...ways(false, 1_000_000, 1).sizes)).toBe(64 * MB);
  expect(Math.max(...ways(false, 100, 1).sizes.slice(1))).toBeLessThan(MB);
});

it.each([
  ["Can't locate Net/SSLeay.pm in @INC", 'refused', 'Perl with Net::SSLeay is not installed on this node.'],
  ['', 'failed', 'Cannot transfer the data between this node and node2: crossing.pl exited with status 1.'],
])('says why the program ended that said %j', (said, code, message) => {
  expect(failure(1, said, 'node2')).toMatchObject({ code, message });
});

it('a peer with no file left to open fails the transfer, and lives', async () => {
  const program = `
    import { openSync } from 'node:fs';
    import { startSending } from './src/volumes/transfer/crossing.ts';
    try { for (;;) openSync('/dev/null'); } catch (error) { if (error.code !== 'EMFILE') throw error; }
    try { startSending({ keys: {} }); } catch (error) { setImmediate(() => process.stdout.write(error.message)); }`;
  const limited = 'ulimit -n 100 && exec "$0" --input-type=module --eval "$1"';
  const { stdout } = await run('sh', ['-c', limited, process.execPath, program]);
  expect(stdout).toBe('Cannot start perl for the transfer: too many files are open on this node.');
});
