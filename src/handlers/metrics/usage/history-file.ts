import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { deflate, inflateSync } from 'node:zlib';
import { z } from 'zod';
import { MINUTE_MS } from '../../../lib/durations.ts';
import { writeIfChanged } from '../../../lib/files.ts';
import type { Logger } from '../../../lib/logger.ts';
import { poll } from '../../../lib/retry.ts';
import { loadState, logFailedWrite, logStateLoss } from '../../../lib/state-file.ts';
import type { SeriesEntries } from './series-store.ts';

/** A peer that is killed loses at most this much of its history. */
const SAVE_INTERVAL_MS = 5 * MINUTE_MS;
const FILE_NAME = 'history.json';

/**
 * Loads the saved history into the stores. An unreadable file and a failed write are only logged.
 * It does not use `openStateFile`, which would retain a second copy of the history in memory.
 */
export async function openUsageHistoryFile(
  directory: string,
  stores: Readonly<Record<string, SeriesEntries>>,
  logger: Pick<Logger, 'error'>,
): Promise<{ save(): Promise<void>; run(signal: AbortSignal): Promise<void> }> {
  const path = join(directory, FILE_NAME);
  const named = Object.entries(stores);
  const saved = await loadState(path, {
    schema: z.object(Object.fromEntries(named.map(([name, store]) => [name, entriesSchema(store)]))),
    loss: logStateLoss(logger, 'the charts of the web UI lose the history that this node has recorded.'),
  });
  for (const [name, store] of named)
    for (const { key, ...entry } of saved?.[name] ?? []) store.add(key, entry);

  async function write(): Promise<void> {
    const content: Record<string, object[]> = {};
    for (const [name, store] of named) {
      store.dropExpired();
      content[name] = await encodeEntries(store);
    }
    await writeIfChanged(path, JSON.stringify(content));
    // A peer that is killed during a write leaves its temporary file behind.
    for (const name of await readdir(directory))
      if (name.startsWith(`.${FILE_NAME}.`)) await rm(join(directory, name));
  }

  const save = () => logFailedWrite(logger, write());
  return {
    save,
    run: (signal) => poll(save, { intervalMs: SAVE_INTERVAL_MS, waitsFirst: true }, signal),
  };
}

async function encodeEntries({ entries }: SeriesEntries): Promise<object[]> {
  const encoded: object[] = [];
  for (const [key, { values, ...times }] of [...entries]) {
    // The values are copied, because a sample may change them during the compression.
    const compressed = await promisify(deflate)(values.slice(), { level: 1 });
    encoded.push({ key, ...times, values: compressed.toString('base64') });
  }
  return encoded;
}

/** Parsing throws for damaged values, because zlib verifies a checksum. */
function entriesSchema({ bytesPerEntry }: SeriesEntries) {
  const values = z
    .string()
    .transform((text) => inflateSync(Buffer.from(text, 'base64'), { maxOutputLength: bytesPerEntry }))
    .refine(({ length }) => length === bytesPerEntry)
    .transform((bytes) => new Float32Array(new Uint8Array(bytes).buffer));
  const time = z.int().nonnegative();
  return z.array(z.object({ key: z.string(), createdAt: time, updatedAt: time, values })).default([]);
}
