import { CoveyError } from '../../../lib/errors.ts';
import { type PostgresTools, runPostgres } from './postgres-server.ts';

/** The name of a WAL file consists of its timeline, its range of 4 GiB, and its number in that range. */
const WAL_FILE_NAME = /\b[0-9A-F]{8}([0-9A-F]{8})[0-9A-F]{8}\b/;

const ARCHIVE_NOTE =
  'It archives its WAL, which no earlier base backup can use. Take a new base backup, after the upgrade step of your backup tool if it has one.';

interface WalOwner {
  tools: PostgresTools;
  directory: string;
}

/**
 * Makes the WAL of a new data directory start after that of the old one. With the first names again,
 * `archive_command` would overwrite the old archive, or fail until the disk is full. Returns a note if the
 * service archives its WAL.
 */
export async function continueWalNames(old: WalOwner, next: WalOwner): Promise<string[]> {
  const [, range] = WAL_FILE_NAME.exec(await old.tools.run(['pg_controldata', old.directory])) ?? [];
  if (range === undefined) throw new CoveyError('failed', '`pg_controldata` did not name a WAL file.');
  const first = [1, Number.parseInt(range, 16) + 1, 0].map((part) => part.toString(16).padStart(8, '0'));
  await next.tools.run(['pg_resetwal', '-l', first.join('').toUpperCase(), next.directory]);
  const { flags } = old.tools.launch;
  const mode = await runPostgres(old.tools, ['-C', 'archive_mode', '-D', old.directory, ...flags]);
  return mode.trim() === 'off' ? [] : [ARCHIVE_NOTE];
}
