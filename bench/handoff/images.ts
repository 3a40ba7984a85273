import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { run } from '../../src/lib/command.ts';
import { initCa, issue } from '../../src/rpc/ca.ts';
import { type OwnEngine, startOwnEngine } from '../../test/support/engines.ts';
import { startSshd } from '../../test/support/sshd.ts';
import { MIB } from './data.ts';
import type { ImageReport } from './image-sides.ts';
import type { Place } from './table.ts';
import { type Sample, sideCommand, sideEnvironment } from './ways.ts';

/** Of an app's image, in MiB: what it stands on, and its own layer. */
const BASE = 700;
const OWN = 300;

/** Two Docker Engines, the names of an image in the first, and of the one on which it stands. */
interface Engines {
  from: OwnEngine;
  to: OwnEngine;
  app: string;
  base: string;
}

interface ImageWay {
  name: 'ssh' | 'handoff';
  copy(engines: Engines, name: string): Promise<ImageReport>;
}

/**
 * How an image comes to another Docker: all of it, then its own layer alone, where the rest is
 * there. With the bytes of both in the archives that `docker save` makes.
 */
export async function measureImages(
  folder: string,
  { program, rounds, say }: { program: string; rounds: number; say: (line: string) => void },
): Promise<{ place: Place; saved: [all: number, own: number] }> {
  const sshd = await startSshd(folder);
  const ways = [...(sshd ? [bySsh(sshd.config)] : []), byPeers(folder, program)];
  const samples = new Map(ways.map(({ name }) => [name, [] as Sample[]]));
  const [from, to] = await Promise.all([startOwnEngine(), startOwnEngine()]);
  try {
    await initCa({ dir: join(folder, 'ca') });
    for (const name of ['node1', 'node2'])
      await issue({ name, role: 'peer', dir: join(folder, 'ca'), out: join(folder, name) });
    const engines = { from, to, ...(await makeImages(from, folder)) };
    for (let round = 0; round < rounds; round++) {
      for (const way of round % 2 === 0 ? ways : ways.toReversed()) {
        const sample = await measure(way, engines);
        say(
          `images, round ${round + 1}, ${way.name}: ${sample.full.toFixed(2)} + ${sample.increment.toFixed(2)} s`,
        );
        samples.get(way.name)?.push(sample);
      }
    }
    const [all, base] = [await savedBytes(from, engines.app), await savedBytes(from, engines.base)];
    return {
      place: { name: 'images', size: BASE + OWN, samples: Object.fromEntries(samples) },
      saved: [all, all - base],
    };
  } finally {
    await Promise.all([from.stop(), to.stop(), sshd?.stop()]);
  }
}

async function measure(way: ImageWay, engines: Engines): Promise<Sample> {
  const { to, app, base } = engines;
  const all = await way.copy(engines, app);
  await to.docker('rmi', app);
  await way.copy(engines, base);
  const own = await way.copy(engines, app);
  await to.docker('rmi', app, base);
  return {
    full: all.seconds,
    increment: own.seconds,
    ...(all.sent &&
      own.sent && { more: { bytes: [all.sent.bytes, own.sent.bytes], receiving: all.sent.memory } }),
  };
}

/** As one does it by hand. */
function bySsh(config: string): ImageWay {
  const script = 'to=$2; docker --host "$1" save "$3" | ssh -F "$4" bench "docker --host $to load"';
  return {
    name: 'ssh',
    async copy({ from, to }, name) {
      const began = performance.now();
      await run('bash', ['-c', script, 'ssh', from.host, to.host, name, config]);
      return { seconds: (performance.now() - began) / 1000 };
    },
  };
}

/** As peers do it, a process each. */
function byPeers(folder: string, program: string): ImageWay {
  return {
    name: 'handoff',
    async copy({ from, to }, name) {
      const giver = spawn(process.execPath, sideCommand(program, 'give', folder, from.host), {
        stdio: ['pipe', 'pipe', 'inherit'],
        env: { ...process.env, ...sideEnvironment },
      });
      const ended = once(giver, 'exit');
      const { value: port = '' } = await createInterface({ input: giver.stdout })
        [Symbol.asyncIterator]()
        .next();
      const { stdout } = await run(
        process.execPath,
        sideCommand(program, 'take', folder, to.host, port, name),
        {
          env: sideEnvironment,
        },
      );
      giver.stdin.end();
      await ended;
      return JSON.parse(stdout);
    },
  };
}

/**
 * An image of random bytes in files of 100 KiB, and the one below it, by the names under which
 * nodes keep them.
 */
async function makeImages(engine: OwnEngine, folder: string): Promise<{ app: string; base: string }> {
  const make = async (project: string, size: number, below: string) => {
    const context = join(folder, project);
    const files = join(context, project);
    await mkdir(files, { recursive: true });
    const script = 'head -c "$1" /dev/urandom | split -b 100k -a 4 - "$2"';
    await run('bash', ['-c', script, 'make', `${size * MIB}`, join(files, 'part')]);
    await writeFile(
      join(context, 'Dockerfile'),
      `FROM ${below}\nCOPY ${project} /${project}\nCMD ["${project}"]\n`,
    );
    await engine.docker('build', '--quiet', '--tag', `bench/${project}`, context);
    await rm(context, { recursive: true });
    const id = await engine.engine.imageId(`bench/${project}`);
    const name = `covey-kept/${project}:${id?.replace('sha256:', '')}`;
    await engine.docker('tag', `bench/${project}`, name);
    return name;
  };
  const base = await make('base', BASE, 'scratch');
  return { base, app: await make('app', OWN, base) };
}

async function savedBytes({ host }: OwnEngine, name: string): Promise<number> {
  const { stdout } = await run('bash', ['-c', 'docker --host "$1" save "$2" | wc -c', 'save', host, name]);
  return Number(stdout);
}
