// The demo runs the CLI on a lab machine, because the host may not have `docker compose`.
import { join } from 'node:path';
import { mustExec } from '../containers.ts';
import { pipe } from '../run.ts';
import { names, root } from '../settings.ts';
import { expect } from './steps.ts';

/** The machine with the app's directory. It never runs the app, and is never powered off. */
export const WORKSTATION = 'node3';

const machine = names.machine(WORKSTATION);

/** Omits the ./data of a local `docker compose up`, which would fill the app's volume. */
const SOURCE_FILES = ['docker-compose.yml', 'db', 'web'];

/** Copies the guest book example to a new directory on the workstation. */
export async function copyExample(directory: string): Promise<void> {
  await mustExec(machine, ['mkdir', directory]);
  await pipe(
    ['tar', '-C', join(root, 'examples/guestbook'), '-cf', '-', ...SOURCE_FILES],
    ['docker', 'exec', '-i', machine, 'tar', '-C', directory, '--no-same-owner', '-xf', '-'],
  );
  // The app does not run as root, and the clone may have been created with a strict umask.
  await mustExec(machine, ['chmod', '-R', 'a+rX', directory]);
}

/** Replaces the first occurrence of a text in a file on the workstation. */
export async function replaceInFile(path: string, from: string, to: string): Promise<void> {
  const text = await mustExec(machine, ['cat', path]);
  expect(text.includes(from), `"${from}" in ${path}`);
  await mustExec(machine, ['tee', path], { input: `${text.replace(from, to)}\n` });
}
