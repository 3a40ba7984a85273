import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execIn, mustExec } from './containers.ts';
import { directoryDigest } from './host/build.ts';
import { STATE_DIR } from './identity.ts';
import { pipe, run } from './run.ts';
import { images, root } from './settings.ts';

/** The file on a machine that identifies the inputs of its peer image. */
const MARKER_FILE = '/var/lib/docker/covey-peer';

/** The npm package as a build context, with its hash. */
export interface PeerPackage {
  context: string;
  digest: string;
}

/**
 * Builds the npm package from the working tree, as input for the last stage of the Dockerfile.
 * Every engine already has that stage's base image, so a source change costs a one-second build on
 * each machine instead of a transfer of hundreds of megabytes.
 */
export async function buildPeerPackage(signal?: AbortSignal): Promise<PeerPackage> {
  const context = join(STATE_DIR, 'peer');
  await rm(context, { recursive: true, force: true });
  await mkdir(context, { recursive: true });
  const options = { cwd: root, ...(signal && { signal }) };
  await run([join(root, 'node_modules/.bin/rolldown'), '--config', 'rolldown.config.ts'], options);
  await run(['npm', 'pack', '--ignore-scripts', '--pack-destination', context], options);
  const tarball = (await readdir(context)).find((name) => name.endsWith('.tgz')) ?? '';
  await run(['tar', '-xzf', tarball], { ...options, cwd: context });
  await rm(join(context, tarball));
  const dockerfile = await readFile(join(root, 'Dockerfile'), 'utf8');
  const lastStage = dockerfile
    .slice(dockerfile.lastIndexOf('FROM deps AS peer'))
    .replace('FROM deps', `FROM ${images.peerDeps}`)
    .replace('--from=package /covey/package', 'package');
  await writeFile(join(context, 'Dockerfile'), lastStage);
  return { context, digest: await directoryDigest(context) };
}

/**
 * Builds the peer's image on a machine, unless it is up to date. `depsId` is the ID of its base
 * image.
 */
export async function buildPeer(container: string, peerBuild: PeerPackage, depsId: string): Promise<void> {
  const expectedMarker = `${peerBuild.digest} ${depsId}`;
  if ((await execIn(container, ['cat', MARKER_FILE])).stdout === expectedMarker) return;
  await pipe(
    ['tar', '-C', peerBuild.context, '--owner=0', '--group=0', '-cf', '-', '.'],
    // Use the legacy builder: it starts immediately, and this small build needs no cache other
    // than the engine's own.
    [
      'docker',
      'exec',
      '-i',
      '-e',
      'DOCKER_BUILDKIT=0',
      container,
      'docker',
      'build',
      '--quiet',
      '--tag',
      images.peer,
      '-',
    ],
  );
  await mustExec(container, ['tee', MARKER_FILE], { input: expectedMarker });
}

/**
 * Loads the peer image of another version into a machine. `image` is a tag in the host's engine,
 * and `version` identifies the version.
 */
export async function loadPeerImage(
  container: string,
  image: string,
  version: string,
  signal?: AbortSignal,
): Promise<void> {
  const load = ['docker', 'exec', '-i', container, 'docker', 'load', '--quiet'];
  await pipe(['docker', 'save', image], load, signal);
  await mustExec(container, ['docker', 'tag', image, images.peer]);
  await mustExec(container, ['docker', 'rmi', image]);
  await mustExec(container, ['tee', MARKER_FILE], { input: version });
}
