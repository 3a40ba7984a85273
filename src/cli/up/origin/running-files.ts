import { posix } from 'node:path';
import { asCoveyError } from '../../../lib/errors.ts';
import type { CliSession } from '../../session.ts';
import { readRemotePath } from '../remote-files.ts';
import { toBytePath } from '../upload/byte-path.ts';
import { readSourceText } from '../upload/read-source.ts';

const MAX_COMPARED_FILES = 30;
const MAX_LISTED_DIRECTORIES = 8;
const MAX_COMPARED_BYTES = 128 * 1024;

/** Dotfiles, covey's own files, env files and lock files do not identify a project. */
const UNCOMPARED_NAME = /^\.|^covey\.|\.env$|[.-]lock(\.|$)/;

/** A file of the running release, and the local one. `local` is empty if there is none. */
export interface FileVersions {
  /** Relative to the root of the source. */
  file: string;
  running: string;
  local: string;
}

/**
 * Reads the files that are closest to the running compose file. Returns none if the release cannot be
 * read, for example by a tenant.
 */
export async function readFileVersions(
  session: CliSession,
  { app, root, path }: { app: string; root: string; path: string },
): Promise<FileVersions[]> {
  const read = (file: string) => readRemotePath(session, { app, release: true, path: file });
  const files: string[] = [];
  const directories = [path];
  for (const directory of directories) {
    const listing = await read(directory).catch((thrown) => {
      if (!['denied', 'refused'].includes(asCoveyError(thrown).code)) throw thrown;
    });
    for (const { kind, name, size } of listing?.entries ?? []) {
      const entry = posix.join(directory, name);
      if (UNCOMPARED_NAME.test(name)) continue;
      if (kind === 'FILE' && size > 0 && size <= MAX_COMPARED_BYTES) files.push(entry);
      if (kind === 'FOLDER' && directories.length < MAX_LISTED_DIRECTORIES) directories.push(entry);
    }
  }
  const rank = (file: string) => Number(!/compose.*\.ya?ml$/.test(file));
  const compared = files.toSorted((one, other) => rank(one) - rank(other)).slice(0, MAX_COMPARED_FILES);
  return await Promise.all(
    compared.map(async (file) => ({
      file,
      running: (await read(file))?.content.toString('latin1') ?? '',
      local: (await readSourceText(root, toBytePath(file))) ?? '',
    })),
  );
}

export const linesOf = (text: string): string[] => text.split('\n').flatMap((line) => line.trim() || []);

export const isEdited = ({ running, local }: FileVersions): boolean =>
  linesOf(running).join('\n') !== linesOf(local).join('\n');

/** Returns the shares of the running files and lines that the local directory has too. */
export function similarityOf(versions: readonly FileVersions[]): { files: number; lines: number } {
  const retained = versions.flatMap(({ running, local }) => {
    const lines = new Set(linesOf(local));
    return linesOf(running).map((line) => lines.has(line));
  });
  const share = (flags: boolean[]) => (flags.length === 0 ? 1 : flags.filter(Boolean).length / flags.length);
  return { files: share(versions.map((each) => !isEdited(each))), lines: share(retained) };
}
