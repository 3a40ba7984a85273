import { readdir, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { writeReportArchive } from '../../../../src/cli/report/archive.ts';
import { withTemporaryDirectory } from '../../../../src/lib/files.ts';

it('never replaces an existing file', () =>
  withTemporaryDirectory(join(tmpdir(), 'covey-report-'), async (directory) => {
    const write = (text: string) =>
      writeReportArchive(directory, new Date('2026-03-01T09:00:00Z'), new Map([['report.json', text]]));
    const archive = await write('first');
    const content = await readFile(archive);
    await expect(write('second')).rejects.toMatchObject({
      code: 'conflict',
      hint: expect.stringContaining('again'),
    });
    expect(await readFile(archive)).toEqual(content);
    expect(await readdir(directory)).toEqual(['covey-report-2026-03-01T090000Z.tar.gz']);
  }));
