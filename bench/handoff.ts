// Measures the speed of a volume transfer, compared with `btrfs send | btrfs receive`, both locally
// and through ssh, on the same stores. Also measures an image transfer, compared with `docker save
// | ssh | docker load`. Requires root and btrfs-progs, and sshd for the ssh rows.
// Usage: `npm run bench:handoff -- [--size MIB] [--rounds N] [--on disk,tmpfs,images]
//   [--disk DIRECTORY] [--content random|rows] [--line MB]`
// docs/design/benchmarks.md explains the table that it prints.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import type { Sample, TransferMethod } from './handoff/methods.ts';
import type { MediumResult } from './handoff/table.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    size: { type: 'string', default: '2048' },
    rounds: { type: 'string', default: '5' },
    on: { type: 'string', default: 'disk,tmpfs,images' },
    disk: { type: 'string', default: '/var/tmp' },
    content: { type: 'string', default: 'random' },
    /** The bandwidth limit for covey's transfer, in MB per second. 125 is 1 Gbit/s. */
    line: { type: 'string', default: '0' },
  },
});

const [role, directory = '', ...rest] = positionals;
const [first = '', second = '', third = ''] = rest;
if (role === 'receive') await (await import('./handoff/sides.ts')).receiveSide(directory);
else if (role === 'send')
  await (await import('./handoff/sides.ts')).sendSide(directory, Number(first), second, Number(third));
else if (role === 'give') await (await import('./handoff/image-sides.ts')).imageSourceSide(directory, first);
else if (role === 'take')
  await (await import('./handoff/image-sides.ts')).imageFetchSide(directory, first, Number(second), third);
else await compare(Number(values.size), Number(values.rounds), values.on.split(','));

async function compare(size: number, rounds: number, on: string[]): Promise<void> {
  // Import these lazily. The sender and the receiver also run this file, and their memory is
  // measured.
  const { handoff, pipe, ssh } = await import('./handoff/methods.ts');
  const { table } = await import('./handoff/table.ts');
  const { MIB } = await import('./handoff/data.ts');
  const keys = await mkdtemp(join(tmpdir(), 'covey-bench-'));
  const overSsh = await ssh(keys);
  if (!overSsh) print('ssh is not measured: there is no sshd (package openssh-server)');
  const program = fileURLToPath(import.meta.url);
  const methods = [pipe(), ...(overSsh ? [overSsh] : []), handoff(program, Number(values.line) * 1e6)];
  try {
    const results = [];
    let summary = `Volumes: ${size} MiB and an increment of 1 %.`;
    for (const name of on) {
      if (name === 'images') {
        const { measureImages } = await import('./handoff/images.ts');
        const { result, saved } = await measureImages(await mkdtemp(join(keys, 'images-')), {
          program,
          rounds,
          print,
        });
        const archives = saved.map((bytes) => (bytes / MIB).toFixed(1)).join(' + ');
        summary += ` Images: what is missing has ${archives} MiB in the archives of docker save.`;
        results.push(result);
      } else results.push({ name, size, samples: await measure(name, size, rounds, methods) });
    }
    print(`${summary} Median of ${rounds} rounds.\n\n${table(results)}`);
  } finally {
    await overSsh?.dispose?.();
    await rm(keys, { recursive: true });
  }
}

/**
 * Measures every method in each round. The order rotates, so that other load on the machine affects
 * all methods equally.
 */
async function measure(
  medium: string,
  size: number,
  rounds: number,
  methods: TransferMethod[],
): Promise<MediumResult['samples']> {
  const { setStage } = await import('./handoff/data.ts');
  const stage = await setStage(
    medium === 'tmpfs' ? null : values.disk,
    size,
    tmpdir(),
    values.content === 'rows' ? 'rows' : 'random',
  );
  const samples = new Map(methods.map(({ name }) => [name, [] as Sample[]]));
  try {
    for (let round = 0; round < rounds; round++) {
      const order = [...methods.slice(round % methods.length), ...methods.slice(0, round % methods.length)];
      for (const method of order) {
        await stage.reset();
        const sample = await method.measure(stage);
        const seconds = [sample.full, sample.increment].map((each) => each.toFixed(2)).join(' + ');
        print(`${medium}, round ${round + 1}, ${method.name}: ${seconds} s`);
        samples.get(method.name)?.push(sample);
      }
    }
  } finally {
    await stage.dispose();
  }
  return Object.fromEntries(samples);
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
