// The rollback journal of an SQLite database that is mounted as a single file is in the container's own
// layer. Without it, a snapshot in the middle of a transaction has a part of that transaction. Such a set is
// made from clones of the volumes, in which SQLite has rolled the transaction back.

import { createWriteStream } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { posix } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { FILE_VOLUMES_TARGET, VOLUME_LINKS_DIRECTORY } from '../../../app/settings/data/file-volumes.ts';
import type { Container, Engine } from '../../../docker/engine.ts';
import { runCommand } from '../../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { ifExists } from '../../../lib/files.ts';
import { copyWithNested } from '../../../volumes/copy.ts';
import type { VolumeStore } from '../../../volumes/store.ts';

/** A database file in a volume, and its path in a container that can write to it. */
export interface MountedDatabase {
  volume: string;
  name: string;
  container: string;
  target: string;
}

/** SQLite writes these bytes at the start of a journal before it changes the database file. */
const JOURNAL_MAGIC = Buffer.from('d9d505f920a163d7', 'hex');

/** A database in WAL mode has 2 at this offset, and one with a rollback journal has 1. */
const WRITE_VERSION_OFFSET = 18;

/** The first read of a database rolls its journal back. */
const ROLL_BACK_SCRIPT =
  "new (require('node:sqlite').DatabaseSync)(process.argv[1]).exec('pragma schema_version')";

/** Returns the databases of the volumes that the containers mount as files, unless they are in WAL mode. */
export async function findMountedDatabases(
  store: Pick<VolumeStore, 'volumePath'>,
  containers: readonly Container[],
  volumes: readonly string[],
): Promise<MountedDatabase[]> {
  const running = containers.filter(({ state }) => state === 'running').flatMap(databasesOf);
  // The journal of a crashed container is outdated if another one has continued to write.
  const stopped = containers
    .filter(({ state, oneOff }) => state !== 'running' && !oneOff)
    .flatMap(databasesOf)
    .filter(({ volume }) => !running.some((each) => each.volume === volume));
  const found: MountedDatabase[] = [];
  for (const database of [...running, ...stopped].filter(({ volume }) => volumes.includes(volume))) {
    const path = posix.join(store.volumePath(database.volume), database.name);
    const version = await ifExists(readBytes(path, WRITE_VERSION_OFFSET, 1));
    if (version !== undefined && version[0] !== 2) found.push(database);
  }
  return found;
}

function databasesOf({ id, mounts }: Container): MountedDatabase[] {
  return mounts.flatMap(({ source, target = '', writable }) => {
    const [key = '', name = ''] = source.split(`/${VOLUME_LINKS_DIRECTORY}/`)[1]?.split('/') ?? [];
    const directory = posix.join(FILE_VOLUMES_TARGET, key);
    const volume = mounts.find((each) => each.target === directory)?.name;
    const isSqlite = mounts.some((each) => each.source === `${source}-wal`);
    if (!writable || !volume || !isSqlite || target.startsWith(`${directory}/`)) return [];
    return [{ volume, name, container: id, target }];
  });
}

/** Reads from the end of the file if `position` is negative. */
async function readBytes(path: string, position: number, length: number): Promise<Buffer> {
  await using file = await open(path);
  const start = position < 0 ? Math.max(0, (await file.stat()).size + position) : position;
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, start);
  return buffer.subarray(0, bytesRead);
}

interface CloneRequest {
  databases: readonly MountedDatabase[];
  volumes: readonly string[];
  /** An empty directory in the volume store, which receives the clones. */
  directory: string;
  signal: AbortSignal;
}

/**
 * Clones the volumes and adds the journals, if a database has an open transaction. The writers must be frozen.
 * Returns the path of each volume's clone, or undefined if the volumes need no journal.
 * @param onUnreadable is called if Docker cannot read a container's files, which must not stop the replication
 */
export async function cloneWithJournals(
  { store, engine }: { store: VolumeStore; engine: Pick<Engine, 'readFile'> },
  { databases, volumes, directory, signal }: CloneRequest,
  onUnreadable: (reason: string) => void,
): Promise<Map<string, string> | undefined> {
  const clones = new Map(volumes.map((volume) => [volume, posix.join(directory, volume)]));
  let isCloned = false;
  for (const { volume, name, container, target } of databases) {
    const save = async (content: AsyncIterable<Buffer>) => {
      const chunks = content[Symbol.asyncIterator]();
      const { value: first } = await chunks.next();
      const start: Buffer | undefined = first?.subarray(0, JOURNAL_MAGIC.length);
      if (!start?.equals(JOURNAL_MAGIC.subarray(0, start.length))) return;
      const isFirst = !isCloned;
      isCloned = true;
      if (isFirst)
        await Promise.all(
          [...clones].map(([each, clone]) => copyWithNested(store.volumePath(each), clone, { signal })),
        );
      const path = posix.join(directory, volume, `${name}-journal`);
      // The app may have left a symbolic link there.
      await rm(path, { force: true, recursive: true });
      const journal = createWriteStream(path, { flags: 'wx' });
      journal.write(first);
      await pipeline({ [Symbol.asyncIterator]: () => chunks }, journal, { signal });
    };
    await engine.readFile(container, `${target}-journal`, save, { signal }).catch((thrown: unknown) => {
      if (isCloned || signal.aborted) throw thrown;
      onUnreadable(asCoveyError(thrown).message);
    });
  }
  return isCloned ? clones : undefined;
}

/** Rolls back the open transactions in the result of `cloneWithJournals`. Errors: `conflict`, `failed`. */
export async function rollBackTransactions({ databases, directory, signal }: CloneRequest): Promise<void> {
  for (const { volume, name } of databases) {
    const path = posix.join(directory, volume, name);
    const end = await ifExists(readBytes(`${path}-journal`, -JOURNAL_MAGIC.length, JOURNAL_MAGIC.length));
    if (end === undefined) continue;
    // Such a journal names another file, which SQLite would read and delete on the node.
    if (end.equals(JOURNAL_MAGIC))
      throw new CoveyError(
        'conflict',
        `Cannot take a snapshot of ${name} during a commit to several databases.`,
        {
          hint: 'Try again.',
        },
      );
    // A process of its own keeps a large journal from blocking the peer.
    await runCommand(process.execPath, ['--eval', ROLL_BACK_SCRIPT, path], {
      signal,
      timeoutMs: 0,
      label: `The rollback of a copy of ${name}`,
    });
  }
}
