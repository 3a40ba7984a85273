// Builds the peer's image on one machine and sends it to the others. It passes through the CLI,
// because new machines have no credentials for each other.
import { execa } from 'execa';
import { loadFullEnvironment } from '../../config/cli-environment.ts';
import { GIB } from '../../lib/bytes.ts';
import { lastLines } from '../../lib/command.ts';
import { HOUR_MS } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { withOutput } from '../../lib/output-block.ts';
import { runInstaller } from './installer.ts';
import type { InspectedMachine } from './inventory.ts';
import type { PlannedSetupStep, SetupProgressListener } from './reporter.ts';
import { asRoot, type SshMachine, sshArguments } from './ssh.ts';
import { sshSessionOptions } from './ssh-session.ts';

/** Gives a machine the peer's image. The machine must have covey's files and Docker. */
export type SharedPeerImage = (target: InspectedMachine, onProgress: SetupProgressListener) => Promise<void>;

/** Docker 20.10 cannot load zstd. */
const SAVE_IMAGE = ['bash', '-o', 'pipefail', '-c', 'docker save covey/peer:latest | gzip -1'];

/**
 * For each CPU architecture, the first machine that needs the image builds it, unless one of
 * `machines` has it already.
 * @param digest identifies the package in the image
 */
export function sharePeerImage(
  machines: readonly InspectedMachine[],
  digest: string,
  signal: AbortSignal,
): SharedPeerImage {
  const sources = new Map<
    string,
    { machine: SshMachine; built?: Promise<void>; archive?: Promise<Uint8Array> }
  >(
    machines
      .filter(({ facts }) => facts.image === digest)
      .map(({ machine, facts }) => [facts.arch, { machine }]),
  );
  return async ({ machine, facts }, onProgress) => {
    if (facts.image === digest) return;
    const source = sources.get(facts.arch);
    if (source === undefined) {
      const built = runInstaller(machine, ['--image-only'], { onProgress, signal });
      sources.set(facts.arch, { machine, built });
      return await built;
    }
    await source.built;
    onProgress(`Copying the image from ${source.machine.target}`);
    source.archive ??= downloadImage(source.machine, signal);
    await machine.run(['docker', 'load', '--quiet'], {
      label: '`docker load`',
      signal,
      input: await source.archive,
    });
  };
}

async function downloadImage({ target }: SshMachine, signal: AbortSignal): Promise<Uint8Array> {
  const args = sshArguments(target, asRoot(SAVE_IMAGE), await sshSessionOptions(target, signal));
  const { failed, stdout, stderr } = await execa('ssh', args, {
    env: loadFullEnvironment(),
    stdin: 'ignore',
    encoding: 'buffer',
    stripFinalNewline: false,
    maxBuffer: GIB,
    timeout: HOUR_MS,
    cancelSignal: signal,
    reject: false,
  });
  signal.throwIfAborted();
  if (!failed) return stdout;
  throw new CoveyError(
    'failed',
    withOutput(`Cannot download the peer's image from ${target}.`, lastLines(Buffer.from(stderr).toString())),
  );
}

/** Returns the steps that fetch everything that a node needs. They do not affect a running node. */
export function preparationSteps(
  target: InspectedMachine,
  sharedImage: SharedPeerImage,
  signal: AbortSignal,
): (PlannedSetupStep & { run(onProgress: SetupProgressListener): Promise<void> })[] {
  return [
    {
      name: 'packages',
      about: `install ${target.facts.docker === '' ? 'Docker and other ' : ''}missing packages, and pull Consul, HAProxy and Caddy`,
      isDone: false,
      run: (onProgress) => runInstaller(target.machine, ['--packages-only'], { onProgress, signal }),
    },
    {
      name: 'image',
      about: "build the peer's image, or copy it from another machine",
      isDone: false,
      run: (onProgress) => sharedImage(target, onProgress),
    },
  ];
}
