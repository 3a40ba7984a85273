import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CoveyError } from '../src/lib/errors.ts';
import { addressOf, docker } from './docker.ts';
import { publishDirectory } from './git-server.ts';
import { ensureImages } from './host/images.ts';
import { capture, pipe } from './run.ts';
import { images, names, root } from './settings.ts';

const pastPeer = 'covey/peer:past';
/** The name of the repository on the lab's git server. */
const repository = 'covey';
const branch = 'past';

/**
 * Calls `use` with a temporary directory that contains the files of a commit.
 * @throws CoveyError `not-found` if the clone does not have the commit
 */
export async function withCheckout<T>(
  commit: string,
  signal: AbortSignal | undefined,
  use: (checkout: string) => Promise<T>,
): Promise<T> {
  const { exitCode } = await capture(['git', '-C', root, 'cat-file', '-e', `${commit}^{commit}`]);
  if (exitCode !== 0) {
    throw new CoveyError('not-found', `This clone does not have commit ${commit}.`, {
      hint: 'Run `git fetch --unshallow` to fetch the history. In CI, set `fetch-depth: 0`.',
    });
  }
  const checkout = await mkdtemp(join(tmpdir(), 'covey-past-'));
  try {
    await pipe(['git', '-C', root, 'archive', commit], ['tar', '-x', '-C', checkout], signal);
    return await use(checkout);
  } finally {
    await rm(checkout, { recursive: true, force: true });
  }
}

/** Provides the image on which the Dockerfiles of past commits are based. */
export async function ensurePastNodeImage(signal?: AbortSignal): Promise<void> {
  await ensureImages((line) => process.stderr.write(`lab: ${line}\n`), signal, images.pastNode);
}

/**
 * Builds the peer's image with the Dockerfile of a commit, from a repository URL as in
 * docs/getting-started/install.md. Calls `use` with its tag, and then removes the image.
 */
export async function withPeerImage(
  commit: string,
  signal: AbortSignal | undefined,
  use: (image: string) => Promise<unknown>,
): Promise<void> {
  await ensurePastNodeImage(signal);
  await withCheckout(commit, signal, (checkout) => publishDirectory(checkout, repository, branch));
  const source = `http://${await addressOf(names.git)}/${repository}.git#${branch}`;
  await docker(['build', '--network', 'host', '--tag', pastPeer, source], { ...(signal && { signal }) });
  try {
    await use(pastPeer);
  } finally {
    await docker(['rmi', pastPeer]);
  }
}
