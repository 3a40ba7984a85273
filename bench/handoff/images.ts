import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { runCommand } from '../../src/lib/command.ts';
import { initCa, issueCertificate } from '../../src/rpc/ca.ts';
import { startTestEngine, type TestEngine } from '../../test/support/engines.ts';
import { startSshd } from '../../test/support/sshd.ts';
import type { ImageReport } from './image-sides.ts';
import type { Sample } from './methods.ts';
import { MIB } from './options.ts';
import { startSide } from './side-process.ts';
import { print } from './sides.ts';
import type { MediumResult } from './table.ts';

/** The sizes of the base image and of the app's own layer. */
const BASE_MIB = 700;
const APP_LAYER_MIB = 300;

/** Two Docker Engines, and the names of the app image and its base image in the first one. */
interface Engines {
  from: TestEngine;
  to: TestEngine;
  app: string;
  base: string;
}

interface ImageMethod {
  name: 'ssh' | 'handoff';
  copy(engines: Engines, name: string): Promise<ImageReport>;
}

/**
 * Measures the transfer of an image to another Docker Engine: first the full image, then only the
 * app's layer to an engine that has the base. `saved` has the sizes of both in `docker save`
 * archives, in bytes.
 */
export async function measureImages(
  directory: string,
  { rounds, signal }: { rounds: number; signal: AbortSignal },
): Promise<{ result: MediumResult; saved: [all: number, own: number] }> {
  const sshd = await startSshd(directory);
  const methods = [...(sshd ? [bySsh(sshd.config, signal)] : []), byPeers(directory, signal)];
  const samples = new Map(methods.map(({ name }) => [name, [] as Sample[]]));
  const [from, to] = await Promise.all([startTestEngine(), startTestEngine()]);
  try {
    await initCa({ dir: join(directory, 'ca') });
    for (const name of ['node1', 'node2'])
      await issueCertificate({ name, role: 'peer', dir: join(directory, 'ca'), out: join(directory, name) });
    const engines = { from, to, ...(await makeImages(from, directory)) };
    for (let round = 0; round < rounds; round++) {
      for (const method of round % 2 === 0 ? methods : methods.toReversed()) {
        const sample = await measure(method, engines);
        print(
          `images, round ${round + 1}, ${method.name}: ${sample.full.toFixed(2)} + ${sample.increment?.toFixed(2)} s`,
        );
        samples.get(method.name)?.push(sample);
      }
    }
    const [all, base] = [await savedBytes(from, engines.app), await savedBytes(from, engines.base)];
    return {
      result: {
        name: 'images',
        link: 'loopback',
        size: BASE_MIB + APP_LAYER_MIB,
        samples: Object.fromEntries(samples),
      },
      saved: [all, all - base],
    };
  } finally {
    await Promise.all([from.stop(), to.stop(), sshd?.stop()]);
  }
}

async function measure(method: ImageMethod, engines: Engines): Promise<Sample> {
  const { to, app, base } = engines;
  const all = await method.copy(engines, app);
  await to.docker('rmi', app);
  await method.copy(engines, base);
  const own = await method.copy(engines, app);
  await to.docker('rmi', app, base);
  return {
    full: all.seconds,
    increment: own.seconds,
    ...(all.sent &&
      own.sent && { details: { bytes: [all.sent.bytes, own.sent.bytes], receiving: all.sent.memory } }),
  };
}

/** The manual method: `docker save | ssh | docker load`. */
function bySsh(config: string, signal: AbortSignal): ImageMethod {
  const script = 'to=$2; docker --host "$1" save "$3" | ssh -F "$4" bench "docker --host $to load"';
  return {
    name: 'ssh',
    async copy({ from, to }, name) {
      const startedAt = performance.now();
      await runCommand('bash', ['-c', script, 'ssh', from.host, to.host, name, config], { signal });
      return { seconds: (performance.now() - startedAt) / 1000 };
    },
  };
}

/** covey's method, with one process per peer. */
function byPeers(directory: string, signal: AbortSignal): ImageMethod {
  return {
    name: 'handoff',
    async copy({ from, to }, name) {
      await using source = startSide([], ['serve-image', directory, from.host], signal);
      const port = await source.read<number>();
      await using target = startSide([], ['fetch-image', directory, to.host, `${port}`, name], signal);
      return await target.read<ImageReport>();
    },
  };
}

/**
 * Builds a base image and an app image from 100 KiB files of random bytes, and tags them with the
 * names that nodes use.
 */
async function makeImages(engine: TestEngine, directory: string): Promise<{ app: string; base: string }> {
  const make = async (project: string, size: number, parent: string) => {
    const context = join(directory, project);
    const files = join(context, project);
    await mkdir(files, { recursive: true });
    const script = 'head -c "$1" /dev/urandom | split -b 100k -a 4 - "$2"';
    await runCommand('bash', ['-c', script, 'make', `${size * MIB}`, join(files, 'part')]);
    await writeFile(
      join(context, 'Dockerfile'),
      `FROM ${parent}\nCOPY ${project} /${project}\nCMD ["${project}"]\n`,
    );
    await engine.docker('build', '--quiet', '--tag', `bench/${project}`, context);
    await rm(context, { recursive: true });
    const id = await engine.engine.imageId(`bench/${project}`);
    const name = `covey-kept/${project}:${id?.replace('sha256:', '')}`;
    await engine.docker('tag', `bench/${project}`, name);
    return name;
  };
  const base = await make('base', BASE_MIB, 'scratch');
  return { base, app: await make('app', APP_LAYER_MIB, base) };
}

async function savedBytes({ host }: TestEngine, name: string): Promise<number> {
  const { stdout } = await runCommand('bash', [
    '-c',
    'docker --host "$1" save "$2" | wc -c',
    'save',
    host,
    name,
  ]);
  return Number(stdout);
}
