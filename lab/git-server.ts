import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { CoveyError } from '../src/lib/errors.ts';
import { containerStatus, mustExec } from './containers.ts';
import { docker, inspect } from './docker.ts';
import { pipe, until } from './run.ts';
import { images, label, names } from './settings.ts';

const KEYS_DIR = '/etc/covey-lab';

/** The private key and the server's known_hosts line, which a machine needs to fetch over SSH. */
export interface GitAccess {
  id: string;
  knownHosts: string;
}

/**
 * Starts the git server if necessary, and returns its SSH credentials. Its repositories last as
 * long as its container.
 */
export async function ensureGitServer(imageId: string, address: string): Promise<GitAccess> {
  const current = await inspect('container', names.git, '{{.Image}}');
  if (current !== undefined && current !== imageId) await docker(['rm', '-f', names.git]);
  if ((await containerStatus(names.git)) === undefined) {
    const networkOptions = [
      '--network',
      names.network,
      '--ip',
      address,
      '--network-alias',
      'git',
      '--hostname',
      'git',
    ];
    await docker(['create', '--name', names.git, '--label', `${label}=git`, ...networkOptions, images.git]);
  }
  await docker(['start', names.git]);
  await until(
    async () => {
      // The probe fails while the server starts. The cause of a lasting failure is in the
      // container's log, which the timeout error points to.
      const probe = await docker([
        'exec',
        names.git,
        'sh',
        '-c',
        `test -s ${KEYS_DIR}/known_hosts && ss -ltn | grep -q :80`,
      ]).catch(() => undefined); // Retried until the timeout.
      return probe === undefined ? undefined : true;
    },
    {
      timeout: 30_000,
      describe: () => `The git server is not responding. Run \`docker logs ${names.git}\` to find the cause.`,
    },
  );
  const [id, knownHosts] = await Promise.all([
    mustExec(names.git, ['cat', `${KEYS_DIR}/id`]),
    mustExec(names.git, ['cat', `${KEYS_DIR}/known_hosts`]),
  ]);
  return { id: `${id}\n`, knownHosts: `${knownHosts}\n` };
}

export interface Published {
  /** The HTTP URL, from which the machines clone without a key. */
  http: string;
  /** The SSH URL of the same repository, which requires the lab's key. */
  ssh: string;
  commit: string;
}

/**
 * Commits a directory's contents to a branch, and creates the repository if it is new.
 * @throws CoveyError `invalid` for a bad name, branch or directory
 */
export async function publishDirectory(
  directory: string,
  name: string,
  branch = 'master',
  message = '',
): Promise<Published> {
  if (!/^[A-Za-z0-9][A-Za-z0-9._-]*$/.test(name) || name.endsWith('.git')) {
    throw new CoveyError('invalid', `${name} is not a valid repository name.`, {
      hint: 'Use letters, digits, ".", "_" and "-", and omit the suffix ".git".',
    });
  }
  if (!/^[A-Za-z0-9][A-Za-z0-9._+/-]*$/.test(branch))
    throw new CoveyError('invalid', `${branch} is not a valid branch name.`);
  const path = resolve(directory);
  // A path that cannot be inspected is reported below as not a directory.
  const stats = await stat(path).catch(() => undefined);
  if (!stats?.isDirectory()) throw new CoveyError('invalid', `${path} is not a directory.`);
  if ((await containerStatus(names.git)) !== 'running') {
    throw new CoveyError('refused', 'The git server is not running.', { hint: 'Run `npm run lab -- up`.' });
  }
  const commit = await pipe(
    ['tar', '-C', path, '--exclude=./.git', '-cf', '-', '.'],
    ['docker', 'exec', '-i', '--user', 'git', names.git, 'git-publish', name, branch, message],
  );
  return { http: `http://git/${name}.git`, ssh: `ssh://git@git/${name}.git`, commit: commit.trim() };
}
