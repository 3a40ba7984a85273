import { CoveyError } from '../lib/errors.ts';
import type { Fetched } from './call.ts';
import { redactUrl } from './names.ts';

/** @param what each repository, with the place that names it */
export function notAllowed(...what: string[]): CoveyError {
  return new CoveyError('denied', `The app is not allowed to use ${what.join(' or ')}.`, {
    hint: 'Commit the files to an allowed repository, or ask a cluster admin to add the URL to the allowed repositories.',
  });
}

/** A repository that a file of another one names, by `[submodule "lib"] url = …`, say. */
interface NamedUrl {
  url: string;
  /** What stands in the file on the line that names it. */
  text: string;
  what: string;
}

/** @throws CoveyError `denied` with file and line of all that are not allowed */
export async function assertAllowed(
  fetched: Fetched,
  about: { commit: string; file: string; named: readonly NamedUrl[]; allows: (url: string) => boolean },
): Promise<void> {
  const { commit, file, named, allows } = about;
  const refused = named.filter(({ url }) => !allows(url));
  if (refused.length === 0) return;
  const lines = (await fetched(['cat-file', 'blob', `${commit}:${file}`])).stdout.split('\n');
  throw notAllowed(
    ...refused.map(({ url, text, what }) => {
      const at = lines.findIndex((line) => line.includes(text)) + 1;
      return `${what} ${redactUrl(url)} (${file}${at === 0 ? '' : `:${at}`})`;
    }),
  );
}

/**
 * The servers from which `.lfsconfig` has Git LFS load files: it would ask them with the node's own
 * key. @throws CoveyError as `assertAllowed`
 */
export async function assertLfsAllowed(
  fetched: Fetched,
  commit: string,
  allows: (url: string) => boolean,
): Promise<void> {
  const file = '.lfsconfig';
  const there = await fetched(['cat-file', '-e', `${commit}:${file}`], { accept: [0, 1, 128] });
  if (there.exitCode !== 0) return;
  const args = ['config', '--null', `--blob=${commit}:${file}`, '--get-regexp', 'url$'];
  const { stdout } = await fetched(args, { accept: [0, 1] }); // 1: there is none
  const urls = stdout.split('\0').flatMap((entry) => entry.split(/\n(.*)/s)[1] ?? []);
  const named = urls.map((url) => ({ url, text: url, what: 'Git LFS files from' }));
  await assertAllowed(fetched, { commit, file, named, allows });
}
