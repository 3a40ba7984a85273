/**
 * Returns the patterns of the paths that a Dockerfile reads from its build context. A source with a
 * variable may be any path, so it is returned as `.`.
 */
export function dockerfileSources(dockerfile: string): string[] {
  const instructions = dockerfile
    .replace(/^[ \t]*#.*\r?\n/gm, '')
    .replace(/[\\`][ \t]*\r?\n/g, ' ')
    .matchAll(/^[ \t]*(COPY|ADD|RUN)[ \t]+((?:--\S+[ \t]+)*)(.*)/gim);
  return [...instructions]
    .flatMap(([, keyword = '', flags = '', rest = '']) =>
      keyword.toUpperCase() === 'RUN' ? mountedSources(flags) : copiedSources(flags, rest),
    )
    .map((source) => (source.includes('$') ? '.' : source));
}

function copiedSources(flags: string, rest: string): string[] {
  if (flags.includes('--from=')) return [];
  const words = rest.matchAll(
    rest.startsWith('["') || rest.startsWith('[ ') ? /"([^"]*)"/g : /"([^"]*)"|[^ \t]+/g,
  );
  return [...words]
    .map(([word, quoted]) => quoted ?? word)
    .slice(0, -1)
    .filter((source) => !source.startsWith('<<') && !source.includes('://'));
}

function mountedSources(flags: string): string[] {
  return [...flags.matchAll(/--mount=(\S+)/g)].flatMap(([, mount = '']) => {
    const options = new Map(mount.split(',').map((option) => option.split('=', 2) as [string, string]));
    if ((options.get('type') ?? 'bind') !== 'bind' || options.has('from')) return [];
    return [options.get('source') ?? options.get('src') ?? '.'];
  });
}
