export interface FilePatch {
  name: string;
  /** The hunks. For a change without hunks, git's description of it. */
  lines: string[];
  added: number;
  removed: number;
}

/** Splits the output of `git diff` without renames by file. The output may be cut off. */
export function splitPatch(patch: string): FilePatch[] {
  return `\n${patch.replace(/\n$/, '')}`
    .split('\ndiff --git ')
    .slice(1)
    .map((part) => {
      const [paths = '', ...rest] = part.split('\n');
      // Both paths are the same, so the middle is a safe place to split even if they contain spaces.
      const name = paths.slice(0, paths.length >> 1).replace(/^("?)a\//, '$1');
      const firstHunk = rest.findIndex((line) => line.startsWith('@@'));
      const lines =
        firstHunk < 0 ? rest.filter((line) => !/^(index|---|\+\+\+) /.test(line)) : rest.slice(firstHunk);
      const count = (sign: string) => lines.filter((line) => line.startsWith(sign)).length;
      return { name, lines, added: count('+'), removed: count('-') };
    });
}
