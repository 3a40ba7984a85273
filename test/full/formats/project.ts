// Projects for `covey up`. They are on node2, whose CLI has the version of that node.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { root } from '../../../lab/settings.ts';
import { must, runOn } from '../../e2e/support.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';

export function projectOnNode(app: string) {
  const directory = `/root/${app}`;
  const up = (...flags: string[]) =>
    must('node2', 'sh', '-c', 'cd "$0" && exec covey up "$@"', directory, ...flags);

  async function writeProject(files: Record<string, string>): Promise<void> {
    for (const [path, input] of Object.entries(files)) {
      const argv = ['sh', '-c', 'mkdir -p "$(dirname "$0")" && cat >"$0"', join(directory, path)];
      expect(await runOn('node2', argv, { input })).toMatchObject({ exitCode: 0 });
    }
  }
  return { up, writeProject };
}

/** Returns the files from which the first release of the notes server is built. */
export const notesImageFiles = async () => ({
  Dockerfile: NOTES_DOCKERFILE,
  'server.pl': await readFile(join(root, NOTES_TEMPLATE, 'server.pl'), 'utf8'),
  release: 'one\n',
});
