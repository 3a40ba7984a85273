import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { createTarStream } from '../../../../src/docker/archive.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import {
  fetchStep,
  given,
  RELEASE_NAME,
  startReleaseCluster,
  taken,
  tempDir,
  useRelease,
} from './release-nodes.ts';

useRelease();

describe('a failed release transfer leaves no files on the target', () => {
  const expectEmptyTarget = async () => expect(await readdir(taken)).toEqual([]);

  it('if the source has another commit, or no commit is specified', async () => {
    const other = '0123456789012345678901234567890123456789';
    const { take: fetchRelease } = await startReleaseCluster();
    await expect(fetchRelease(fetchStep({ commit: other }))).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringContaining(`on giver does not contain the complete commit ${other}`),
    });
    await expect(fetchRelease(fetchStep({ commit: '' }))).rejects.toThrow(
      /^Cannot copy a release from \S+: no commit was specified\.$/,
    );
    await expectEmptyTarget();
  });

  it('if the source does not have the release, or the source node is unknown', async () => {
    const { take: fetchRelease } = await startReleaseCluster();
    await rm(join(given, RELEASE_NAME), { recursive: true });
    await expect(fetchRelease()).rejects.toMatchObject({
      code: 'not-found',
      message: expect.stringContaining(RELEASE_NAME),
    });
    await expect(fetchRelease(fetchStep({ from: 'nobody' }))).rejects.toMatchObject({ code: 'not-found' });
    await expectEmptyTarget();
  });

  it('if tar fails on the source', async () => {
    const { take: fetchRelease } = await startReleaseCluster({
      async *pack(dir, signal) {
        yield* createTarStream(dir, signal);
        throw new CoveyError('failed', 'tar --create exited with 1: file changed as we read it');
      },
    });
    await expect(fetchRelease()).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringContaining('file changed'),
    });
    await expectEmptyTarget();
  });

  it('if the stream has no end marker, even though the archive is complete', async () => {
    const { take: fetchRelease } = await startReleaseCluster({}, async function* () {
      for await (const data of createTarStream(join(given, RELEASE_NAME), new AbortController().signal))
        yield { data };
    });
    await expect(fetchRelease()).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringContaining('is incomplete: received'),
    });
    await expectEmptyTarget();
  });

  it('if the caller cancels, which also stops the source', async () => {
    const started = Promise.withResolvers<void>();
    const sourceStopped = Promise.withResolvers<void>();
    const { take: fetchRelease } = await startReleaseCluster({
      async *pack(dir, signal) {
        const archive = createTarStream(dir, signal);
        yield (await archive.next()).value as Uint8Array;
        started.resolve();
        try {
          await new Promise((_resolve, reject) => {
            signal.addEventListener('abort', () => reject(signal.reason));
          });
        } finally {
          await archive.return();
          sourceStopped.resolve();
        }
      },
    });
    const controller = new AbortController();
    const fetching = fetchRelease(fetchStep(), controller.signal);
    await started.promise;
    controller.abort(new CoveyError('cancelled', 'enough'));
    await expect(fetching).rejects.toThrow('enough');
    await sourceStopped.promise;
    // The caller gets the error before the target node has cleaned up.
    await expect.poll(() => readdir(taken)).toEqual([]);
  });

  it('if the archive contains a path outside the release directory', async () => {
    const evil = join(tempDir, 'evil.tar');
    await runCommand('tar', ['-cPf', evil, '--transform=s,^,../,', 'docker-compose.yml'], {
      cwd: join(tempDir, 'work'),
    });
    const { take: fetchRelease } = await startReleaseCluster({
      async *pack() {
        yield await readFile(evil);
      },
    });
    await expect(fetchRelease()).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringContaining("contains '..'"),
    });
    await expectEmptyTarget();
    expect((await readdir(tempDir)).sort()).toEqual(['evil.tar', 'given', 'state', 'taken', 'work']);
  });
});
