import { posix } from 'node:path';
import { asCoveyError } from '../../../lib/errors.ts';
import type { CliSession } from '../../session.ts';
import { readRemotePath } from '../remote-files.ts';
import { toBytePath } from '../upload/byte-path.ts';
import { readSourceText } from '../upload/read-source.ts';

const MAX_COMPARED_FILES = 20;
const MAX_COMPARED_BYTES = 128 * 1024;

/** Dotfiles, covey's own files, env files and lock files do not identify a project. */
const UNCOMPARED_NAME = /^\.|^covey\.|\.env$|[.-]lock(\.|$)/;

/** The shares of the running release's files and lines that the local directory has too. */
export interface FileSimilarity {
  files: number;
  lines: number;
}

/**
 * Compares the files next to the running compose file with the local ones. Returns undefined if there
 * are none, or the release cannot be read, for example by a tenant.
 */
export async function compareWithRelease(
  session: CliSession,
  { app, root, path }: { app: string; root: string; path: string },
): Promise<FileSimilarity | undefined> {
  const read = (file: string) => readRemotePath(session, { app, release: true, path: file });
  const listing = await read(path).catch((thrown) => {
    if (!['denied', 'refused'].includes(asCoveyError(thrown).code)) throw thrown;
  });
  const files = (listing?.entries ?? [])
    .filter(({ kind, name }) => kind === 'FILE' && !UNCOMPARED_NAME.test(name))
    .filter(({ size }) => size > 0 && size <= MAX_COMPARED_BYTES)
    .slice(0, MAX_COMPARED_FILES)
    .map(({ name }) => posix.join(path, name));
  if (files.length === 0) return undefined;
  const pairs = await Promise.all(
    files.map(async (file) => ({
      running: linesOf((await read(file))?.content.toString('latin1')),
      local: linesOf(await readSourceText(root, toBytePath(file))),
    })),
  );
  const unchanged = pairs.filter(({ running, local }) => running.join('\n') === local.join('\n'));
  const retained = pairs.flatMap(({ running, local }) => running.filter((line) => local.includes(line)));
  const total = pairs.reduce((sum, { running }) => sum + running.length, 0);
  return { files: unchanged.length / pairs.length, lines: total === 0 ? 1 : retained.length / total };
}

const linesOf = (text = ''): string[] => text.split('\n').flatMap((line) => line.trim() || []);
