import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { tarToTree, treeToTar } from '../../../../../src/handlers/files/copy/tar-archive.ts';
import { streamOf, treeEntry } from '../../../../support/file-trees.ts';

test('a header retains a size above 8 GiB and a large user ID', async () => {
  const entry = treeEntry('FILE', '', { size: 9 * 1024 ** 3, uid: 1_234_567_890 });
  const tree = tarToTree(Readable.from(treeToTar(streamOf(entry), 'large')));
  expect((await tree.next()).value).toMatchObject({ size: entry.size, uid: entry.uid });
  await tree.return();
});

test('an archive that stops inside a file is an error', async () => {
  const archive = treeToTar(streamOf(treeEntry('FILE', '', { size: 100_000 })), 'file');
  await expect(Array.fromAsync(tarToTree(Readable.from(archive)))).rejects.toMatchObject({ code: 'failed' });
});
