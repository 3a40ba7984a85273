// Measures the speed of a volume transfer, compared with `btrfs send | btrfs receive`, with the same
// through ssh, and with plain TCP on a shaped link. Also measures an image transfer, compared with
// `docker save | ssh | docker load`. Requires root, btrfs-progs, iproute2, and sshd for the ssh rows.
// Usage: `npm run bench:handoff -- [--size MIB] [--rounds N] [--on disk,tmpfs,images]
//   [--links loopback,GBIT,...] [--disk DIRECTORY] [--content random|rows] [--files N]
//   [--snapshots N] [--increments N] [--change KIB]`
// bench/README.md explains the tables that it prints.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Stage, setStage } from './handoff/data.ts';
import { measureImages } from './handoff/images.ts';
import { handoff, pipe, type Sample, ssh, type TransferMethod, tcp } from './handoff/methods.ts';
import { createShapedLink, LOOPBACK } from './handoff/network.ts';
import { MIB, readOptions } from './handoff/options.ts';
import { print } from './handoff/sides.ts';
import { type MediumResult, resultTable, targetTable } from './handoff/table.ts';
import { installAllocator } from './peer-options.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';

const options = readOptions();
const { size, rounds } = options;
await installAllocator();
const signal = stopSignal();
const cleanup = createCleanup();
try {
  const directory = await mkdtemp(join(tmpdir(), 'covey-bench-'));
  cleanup.add(() => rm(directory, { recursive: true }));
  const links = new Map<MediumResult['link'], TransferMethod[]>();
  for (const link of new Set(options.links)) links.set(link, await methodsFor(link, directory));
  const results: MediumResult[] = [];
  let summary = `Volumes: ${size} MiB, ${options.files} small files, ${options.snapshots} older snapshots.`;
  for (const name of options.on) {
    if (name === 'images') {
      const images = await mkdtemp(join(directory, 'images-'));
      const { result, saved } = await measureImages(images, { rounds, signal });
      const archives = saved.map((bytes) => (bytes / MIB).toFixed(1)).join(' + ');
      summary += ` Images: the missing layers have ${archives} MiB in the archives of docker save.`;
      results.push(result);
      continue;
    }
    const stage = await setStage(name === 'tmpfs' ? null : options.disk, options, signal);
    try {
      for (const [link, methods] of links)
        results.push({ name, link, size, samples: await measure(`${name}, link ${link}`, stage, methods) });
    } finally {
      await stage.dispose();
    }
  }
  print(`${summary} Median of ${rounds} rounds.\n\n${resultTable(results)}\n\n${targetTable(results)}`);
} finally {
  await cleanup.run();
}

async function methodsFor(link: MediumResult['link'], directory: string): Promise<TransferMethod[]> {
  if (link !== 'loopback') {
    const network = await createShapedLink(link, cleanup);
    return [tcp(network, size * MIB), handoff(network)];
  }
  const overSsh = await ssh(directory, cleanup);
  if (!overSsh) print('ssh is not measured: there is no sshd (package openssh-server)');
  return [pipe(), ...(overSsh ? [overSsh] : []), handoff(LOOPBACK)];
}

/**
 * Measures every method in each round. The order rotates, so that other load on the machine affects
 * all methods equally.
 */
async function measure(
  label: string,
  stage: Stage,
  methods: TransferMethod[],
): Promise<MediumResult['samples']> {
  const samples = new Map(methods.map(({ name }) => [name, [] as Sample[]]));
  for (let round = 0; round < rounds; round++) {
    const order = [...methods.slice(round % methods.length), ...methods.slice(0, round % methods.length)];
    for (const method of order) {
      signal.throwIfAborted();
      await stage.reset();
      const sample = await method.measure(stage, signal);
      const seconds = [sample.full, sample.increment].flatMap((each) => each?.toFixed(3) ?? []).join(' + ');
      print(`${label}, round ${round + 1}, ${method.name}: ${seconds} s`);
      samples.get(method.name)?.push(sample);
    }
  }
  return Object.fromEntries(samples);
}
