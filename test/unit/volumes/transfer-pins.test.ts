import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openSnapshotPins } from '../../../src/volumes/transfer/pins.ts';

const day = (number: number, volume = 'db') => `${volume}@2026-01-0${number}T00:00:00.000000`;

let directory: string;
let errors: string[];
const logger = { error: (message: string) => errors.push(message) };
beforeEach(async () => {
  errors = [];
  directory = await mkdtemp(path.join(tmpdir(), 'covey-pins-'));
});
afterEach(() => rm(directory, { recursive: true }));

describe('snapshot pins', () => {
  it('remain across restarts until a newer common snapshot is settled', async () => {
    const pins = await openSnapshotPins(directory, logger);
    await pins.settle(day(1), 'node2');
    await pins.add(day(2), 'node2');
    const again = await openSnapshotPins(directory, logger);
    expect(again.common('db', 'node2')).toEqual([day(1), day(2)]);
    await again.settle(day(2), 'node2');
    expect([again.isPinned(day(1)), again.isPinned(day(2))]).toEqual([false, true]);
    expect((await openSnapshotPins(directory, logger)).common('db', 'node2')).toEqual([day(2)]);
  });

  it('are not replaced by an older snapshot that was sent again', async () => {
    const pins = await openSnapshotPins(directory, logger);
    await pins.settle(day(3), 'node2');
    await pins.add(day(1), 'node2');
    await pins.settle(day(1), 'node2');
    expect(pins.common('db', 'node2')).toEqual([day(3)]);
  });

  it('are stored and forgotten separately for each peer and volume', async () => {
    const pins = await openSnapshotPins(directory, logger);
    await Promise.all([
      pins.settle(day(1), 'node2'),
      pins.settle(day(2), 'node3'),
      pins.settle(day(3, 'files'), 'node2'),
    ]);
    await pins.settle(day(4), 'node3');
    const again = await openSnapshotPins(directory, logger);
    expect([day(1), day(2), day(3, 'files'), day(4)].map(again.isPinned)).toEqual([true, false, true, true]);
    await again.forget({ peer: 'node2', volume: 'db' });
    expect([again.isPinned(day(1)), again.isPinned(day(3, 'files'))]).toEqual([false, true]);
    expect(again.peers().sort()).toEqual(['node2', 'node3']);
    await again.forget({ peer: 'node2' });
    await again.forget({ peer: 'node9' });
    expect((await openSnapshotPins(directory, logger)).isPinned(day(3, 'files'))).toBe(false);
    expect((await openSnapshotPins(directory, logger)).isPinned(day(4))).toBe(true);
  });

  it('last until the last transfer that holds them releases them', async () => {
    const pins = await openSnapshotPins(directory, logger);
    const first = pins.hold([day(1), day(2)]);
    const second = pins.hold([day(2)]);
    first[Symbol.dispose]();
    first[Symbol.dispose]();
    expect([pins.isPinned(day(1)), pins.isPinned(day(2))]).toEqual([false, true]);
    second[Symbol.dispose]();
    expect(pins.isPinned(day(2))).toBe(false);
  });

  it('reject an invalid snapshot name', async () => {
    const pins = await openSnapshotPins(directory, logger);
    await expect(pins.settle('../db', 'node2')).rejects.toMatchObject({ code: 'invalid' });
  });

  it('start empty and log the consequence if their file is unreadable', async () => {
    await writeFile(path.join(directory, 'pins.json'), '{"node2": 1}');
    const pins = await openSnapshotPins(directory, logger);
    expect(pins.common('db', 'node2')).toEqual([]);
    expect(errors).toEqual([
      `${path.join(directory, 'pins.json')} is corrupt or has an unexpected format. As a result, the snapshots of each replicated volume will not be purged until it has been replicated again`,
    ]);
    expect(await readFile(path.join(directory, 'pins.json'), 'utf8')).toBe('{"node2": 1}');
  });
});
