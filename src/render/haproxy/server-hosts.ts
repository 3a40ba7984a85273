// The hosts in the `server` lines that a handwritten HAPROXY adds to its backends.
import { canonicalHost } from '../hosts.ts';
import type { HaproxyDefinition } from './sections.ts';
import { splitHaproxyWords } from './words.ts';

/** The position of the address among the words of each kind of line. */
const ADDRESS_POSITIONS = new Map([
  ['server', 2],
  ['server-template', 3],
]);

/** Captures the address family, the host and the port. HAProxy splits an address at its last colon. */
const ADDRESS = /^(\w+@)?(.*?)(:[^:\]]*)?$/s;

/** In single quotes, HAProxy interprets no character. */
const quote = (word: string): string =>
  /^[\w.:@/,[\]-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

/**
 * Returns the definition with other hosts in the `server` lines for which `hostFor` returns one.
 * @param hostFor gets the form of `canonicalHost`
 * @throws CoveyError `invalid`
 */
export function withServerHosts(
  definition: HaproxyDefinition,
  hostFor: (host: string) => string | undefined,
): HaproxyDefinition {
  const replace = (line: string): string => {
    const words = splitHaproxyWords(line.replaceAll('\t', ' '));
    const position = ADDRESS_POSITIONS.get(words[0] ?? '') ?? -1;
    const [, family = '', written = '', port = ''] = ADDRESS.exec(words[position] ?? '') ?? [];
    const name = canonicalHost(written);
    const host = name && hostFor(name);
    return host ? words.with(position, `${family}${host}${port}`).map(quote).join(' ') : line;
  };
  const entries = Object.entries(definition).map(([key, entry]) => {
    const backends = entry.backends.map((each) =>
      each.options ? { ...each, options: each.options.map(replace) } : each,
    );
    return [key, { ...entry, backends }];
  });
  return Object.fromEntries(entries);
}
