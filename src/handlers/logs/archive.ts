// The compressed logs of this node: one directory for each app, with files that never change.
import { randomBytes } from 'node:crypto';
import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { zstdCompress } from 'node:zlib';
import type { AppRecord, NamedRecord } from '../../app/record.ts';
import { DAY_MS } from '../../lib/durations.ts';
import { ifExists, writeNewFile } from '../../lib/files.ts';
import { formatEntries, type LogEntry } from './entries.ts';

export const LOG_RETENTION_DAYS = 14;

/** Consul may have lost a record only for a while. */
const WITHOUT_APP_MS = DAY_MS;

/** The container that wrote a log. Both names are empty for the app's requests. */
export interface LogSource {
  service: string;
  container: string;
}

/** A file of the archive. Its name has all of these fields. Times are in Unix milliseconds. */
export interface Segment extends LogSource {
  path: string;
  first: number;
  last: number;
  /** 0 for a marker of a period whose entries are missing. */
  bytes: number;
}

export interface LogArchive {
  /** Returns the size of the new file. */
  add(app: NamedRecord, source: LogSource, entries: readonly LogEntry[]): Promise<number>;
  /** Records that entries before this time are missing, back to the previous segment. */
  addGap(app: NamedRecord, source: LogSource, until: number): Promise<void>;
  /** Returns the app's segments, also from its former names, oldest first. */
  list(app: NamedRecord): Promise<Segment[]>;
  /** Deletes what is too old. Beyond `maxBytes`, the apps with the largest logs lose their oldest ones. */
  sweep(apps: readonly NamedRecord[], maxBytes: number, now: number): Promise<void>;
}

/** A later app with the same name has another directory, so it never sees these logs. */
const directoryOf = (name: string, { owner, created_at: createdAt }: AppRecord): string =>
  `app-${encodeURIComponent(`${name} ${owner ?? ''} ${createdAt ?? 0}`)}`;

const directoriesOf = ({ name, record }: NamedRecord): string[] =>
  [...new Set([name, ...(record.former_names ?? []).map((former) => former.name)])].map((each) =>
    directoryOf(each, record),
  );

const asNamePart = (text: string): string => text.replace(/[^\w.-]/g, '_').slice(0, 90);

const isSameSource = (one: LogSource, other: LogSource): boolean =>
  (['service', 'container'] as const).every((key) => asNamePart(one[key]) === asNamePart(other[key]));

export function openLogArchive(root: string): LogArchive {
  async function write(directory: string, segment: Omit<Segment, 'path' | 'bytes'>, content: Buffer) {
    const { first, last, service, container } = segment;
    const parts = [
      first,
      last,
      content.length,
      asNamePart(service),
      asNamePart(container),
      randomBytes(4).toString('hex'),
    ];
    await mkdir(root, { recursive: true, mode: 0o700 });
    await writeNewFile(join(root, directory, `${parts.join()}.zst`), content, {
      mode: 0o600,
      overwrite: true,
    });
  }

  async function listDirectory(directory: string): Promise<Segment[]> {
    return ((await ifExists(readdir(join(root, directory)))) ?? [])
      .flatMap((name) => {
        const [, first, last, bytes, service = '', container = ''] =
          /^(\d+),(\d+),(\d+),(.*),(.*),\w+\.zst$/.exec(name) ?? [];
        const times = { first: Number(first), last: Number(last) };
        return bytes
          ? { path: join(root, directory, name), ...times, bytes: Number(bytes), service, container }
          : [];
      })
      .toSorted((a, b) => a.last - b.last);
  }

  const list: LogArchive['list'] = async (app) =>
    (await Promise.all(directoriesOf(app).map(listDirectory))).flat().toSorted((a, b) => a.last - b.last);

  /** Deletes the oldest segments beyond the size, and leaves one marker for each of their sources. */
  async function shrink(directory: string, segments: readonly Segment[], maxBytes: number): Promise<void> {
    let bytes = sizeOf(segments);
    const removed = segments.filter((segment) => {
      const isExcess = bytes > maxBytes;
      bytes -= diskBytesOf(segment.bytes);
      return isExcess;
    });
    for (const own of Map.groupBy(removed, ({ container }) => container).values()) {
      const newest = own.at(-1);
      if (newest)
        await write(
          directory,
          { ...newest, first: Math.min(...own.map(({ first }) => first)) },
          Buffer.alloc(0),
        );
      for (const { path } of own) await rm(path, { force: true });
    }
  }

  return {
    list,
    async add({ name, record }, source, entries) {
      // The standard output and error of a container are not written in the order of their times.
      const times = entries.map(({ time }) => time).toSorted();
      const [first = 0, last = 0] = [times[0], times.at(-1)].map((time) =>
        Math.max(0, Date.parse(time ?? '') || 0),
      );
      const content = await promisify(zstdCompress)(formatEntries(entries));
      await write(directoryOf(name, record), { ...source, first, last: last + 1 }, content);
      return content.length;
    },
    async addGap(app, source, until) {
      const first = (await list(app)).findLast((each) => isSameSource(each, source))?.last ?? 0;
      await write(directoryOf(app.name, app.record), { ...source, first, last: until }, Buffer.alloc(0));
    },
    async sweep(apps, maxBytes, now) {
      const inUse = new Set(apps.flatMap(directoriesOf));
      const retained = new Map<string, Segment[]>();
      for (const directory of ((await ifExists(readdir(root))) ?? []).filter((name) =>
        name.startsWith('app-'),
      )) {
        const segments = await listDirectory(directory);
        const isAbandoned = !inUse.has(directory) && now - (segments.at(-1)?.last ?? 0) > WITHOUT_APP_MS;
        const { expired = [], current = [] } = Object.groupBy(segments, ({ last }) =>
          now - last > LOG_RETENTION_DAYS * DAY_MS ? 'expired' : 'current',
        );
        if (isAbandoned) await rm(join(root, directory), { recursive: true });
        else retained.set(directory, current);
        for (const { path } of expired) await rm(path, { force: true });
      }
      // An app that needs less than an equal share leaves the rest to the larger ones.
      const smallestFirst = [...retained].toSorted(([, a], [, b]) => sizeOf(a) - sizeOf(b));
      let available = maxBytes;
      for (const [index, [directory, segments]] of smallestFirst.entries()) {
        const share = available / (smallestFirst.length - index);
        await shrink(directory, segments, share);
        available -= Math.min(share, sizeOf(segments));
      }
    },
  };
}

const BLOCK_BYTES = 4_096;

const sizeOf = (segments: readonly Segment[]): number =>
  segments.reduce((sum, { bytes }) => sum + diskBytesOf(bytes), 0);
const diskBytesOf = (bytes: number): number => Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;
