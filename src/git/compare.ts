import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runCommand, streamCommandOutput } from '../lib/command.ts';
import { withTemporaryDirectory } from '../lib/files.ts';
import { gitConfigEnv } from '../lib/git-config.ts';
import { assertCommit, objectFormatFlag } from './names.ts';

/** A longer patch is cut off. */
const MAX_PATCH_BYTES = 256 * 1024;
const MAX_SUBJECT_CHARACTERS = 200;
const TIMEOUT_MS = 8_000;

interface CommitComparison {
  /** The first line of the message of each commit that was found, by hash. */
  subjects: Record<string, string>;
  patch: string;
  truncated: boolean;
}

interface ComparisonRequest {
  commits: readonly string[];
  /** Also returns the patch from the first commit to the second, if both were found. */
  withPatch: boolean;
}

/**
 * Reads commits that are spread over several shallow checkouts. Containers may have changed the
 * configuration in a checkout's `.git`, so a temporary repository borrows only the objects.
 */
export async function compareCommits(
  checkouts: readonly string[],
  { commits, withPatch }: ComparisonRequest,
  callerSignal: AbortSignal,
): Promise<CommitComparison> {
  for (const commit of commits) assertCommit(commit);
  const [from = '', to = ''] = commits;
  if (from === '') return { subjects: {}, patch: '', truncated: false };
  const signal = AbortSignal.any([callerSignal, AbortSignal.timeout(TIMEOUT_MS)]);
  return withTemporaryDirectory(join(tmpdir(), 'covey-git-'), async (scratch) => {
    // git treats a file above the threshold as binary, and does not load it.
    const env = {
      GIT_DIR: scratch,
      ...gitConfigEnv({ 'core.bigFileThreshold': '1m', 'core.quotePath': 'false' }),
    };
    const read = (...args: string[]) =>
      readAtMost(streamCommandOutput('git', args, { env, signal, label: `git ${args[0]}` }));
    const init = ['init', '--quiet', '--bare', '--template=', objectFormatFlag(from)];
    await runCommand('git', init, { env, signal });
    await writeFile(
      join(scratch, 'objects/info/alternates'),
      checkouts.map((dir) => `${join(dir, '.git/objects')}\n`),
    );
    // The parents of the commits were never fetched.
    await writeFile(
      join(scratch, 'shallow'),
      commits.filter(({ length }) => length === from.length).map((commit) => `${commit}\n`),
    );
    const log = await read('rev-list', '--no-walk', '--ignore-missing', '--pretty=oneline', ...commits, '--');
    const subjects = Object.fromEntries(
      [...log.text.matchAll(/^([0-9a-f]+) (.*)$/gm)].map(([, commit, subject = '']) => [
        commit,
        subject.slice(0, MAX_SUBJECT_CHARACTERS),
      ]),
    );
    if (!withPatch || !(from in subjects && to in subjects)) return { subjects, patch: '', truncated: false };
    const { text: patch, truncated } = await read('diff-tree', '--patch', from, to, '--');
    return { subjects, patch, truncated };
  });
}

/** Returns the complete lines within the first `MAX_PATCH_BYTES` of the output. */
async function readAtMost(output: AsyncIterable<Uint8Array>): Promise<{ text: string; truncated: boolean }> {
  let bytes = Buffer.alloc(0);
  for await (const chunk of output) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length > MAX_PATCH_BYTES)
      return {
        text: bytes.toString('utf8', 0, bytes.lastIndexOf('\n', MAX_PATCH_BYTES - 1) + 1),
        truncated: true,
      };
  }
  return { text: bytes.toString(), truncated: false };
}
