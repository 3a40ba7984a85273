import { expect, it } from 'vitest';
import { runCommand } from '../../../src/lib/command.ts';
import { createChunkPlanner, dataChannelError } from '../../../src/volumes/transfer/crossing.ts';

const MB = 1024 * 1024;

type Mode = 'plain' | 'packed' | 'quick';

/** Simulates 400 chunks at `rate` bytes per millisecond, with the compression ratio `share`. */
function simulate(canCompress: boolean, rate: number, share: number) {
  const next = createChunkPlanner(canCompress);
  const counted = { plain: 0, packed: 0, quick: 0 };
  let [at, command] = [0, next(0, 0, 0)];
  const sizes: number[] = [];
  for (let part = 0; part < 400; part++) {
    const [mode, size] = command.split(' ') as [Mode, string];
    const wireBytes = Number(size) * (mode === 'plain' ? 1 : share);
    counted[mode] += Number(size);
    sizes.push(Number(size));
    at += wireBytes / rate;
    command = next(Number(size), wireBytes, at);
  }
  const all = counted.plain + counted.packed + counted.quick;
  return { packed: counted.packed / all, quick: counted.quick / all, sizes };
}

it('compresses on a slow network only if the data shrinks and the receiver supports it', () => {
  expect(simulate(true, 10_000, 0.3).packed).toBeGreaterThan(0.8);
  expect(simulate(true, 10_000, 1).packed).toBeLessThan(0.1);
  expect(simulate(false, 10_000, 0.3).packed).toBe(0);
});

it('uses the faster compression level on a fast network', () => {
  expect(simulate(true, 125_000, 0.5)).toMatchObject({ packed: 0, quick: expect.closeTo(0.9, 0) });
  expect(simulate(true, 10_000, 0.5).quick).toBe(0);
});

it('uses large chunks on a fast network and small ones on a slow network', () => {
  expect(Math.max(...simulate(false, 1_000_000, 1).sizes)).toBe(64 * MB);
  expect(Math.max(...simulate(false, 100, 1).sizes.slice(1))).toBeLessThan(MB);
});

it.each([
  ["Can't locate Net/SSLeay.pm in @INC", 'refused', 'Perl with Net::SSLeay is not installed on this node.'],
  ['', 'failed', 'Cannot transfer the data between this node and node2: crossing.pl exited with status 1.'],
])('reports a specific error if crossing.pl fails with the output %j', (stderr, code, message) => {
  expect(dataChannelError(1, stderr, 'node2')).toMatchObject({ code, message });
});

it('fails the transfer without crashing if the peer has no free file descriptor', async () => {
  const program = `
    import { openSync } from 'node:fs';
    import { startSending } from './src/volumes/transfer/crossing.ts';
    try { for (;;) openSync('/dev/null'); } catch (error) { if (error.code !== 'EMFILE') throw error; }
    try { startSending({ keys: {} }); } catch (error) { setImmediate(() => process.stdout.write(error.message)); }`;
  const limited = 'ulimit -n 100 && exec "$0" --input-type=module --eval "$1"';
  const { stdout } = await runCommand('sh', ['-c', limited, process.execPath, program]);
  expect(stdout).toBe('Cannot start perl for the transfer: too many files are open on this node.');
});
