// What the CLI, the web UI and the peer share about catalogs.
import { MINUTE_MS } from './durations.ts';

/** The deadline of a call for which the peer may have to fetch the catalogs. */
export const CATALOG_TIMEOUT_MS = 5 * MINUTE_MS;

/** Marks an argument of `covey up` as the name of a template. */
export const CATALOG_PREFIX = 'catalog:';

interface SearchedEntry {
  catalog: string;
  name: string;
  title: string;
  description: string;
  tags: readonly string[];
}

/** Returns `CATALOG/NAME`, which identifies a template. */
export const templateIdOf = ({ catalog, name }: Pick<SearchedEntry, 'catalog' | 'name'>): string =>
  `${catalog}/${name}`;

/** Returns the entries that contain every word of the query. Those with a matching name come first. */
export function searchCatalog<Entry extends SearchedEntry>(
  entries: readonly Entry[],
  query: string,
): Entry[] {
  const typed = query.toLowerCase().split(/\s+/).filter(Boolean);
  // "photos" also finds "photo management".
  const words = typed.map((word) => (word.length > 3 ? word.replace(/s$/, '') : word));
  const containsAll = (text: string) => words.every((word) => text.toLowerCase().includes(word));
  const rankOf = (entry: Entry): number => {
    const names = `${templateIdOf(entry)} ${entry.title}`;
    const tagged = `${names} ${entry.tags.join(' ')}`;
    if (entry.name === typed.join('-')) return 0;
    return [names, tagged, `${tagged} ${entry.description}`].findIndex(containsAll) + 1 || Number.NaN;
  };
  return entries
    .map((entry) => ({ entry, rank: rankOf(entry) }))
    .filter(({ rank }) => !Number.isNaN(rank))
    .sort((one, other) => one.rank - other.rank || one.entry.name.localeCompare(other.entry.name))
    .map(({ entry }) => entry);
}

/** Returns the arguments of the `covey` command that prints a part of an app's login. */
export const loginCommandOf = (
  app: string,
  { service, name, file }: Record<'service' | 'name' | 'file', string>,
): string[] => [...['exec', app, service, '--'], ...(file === '' ? ['printenv', name] : ['cat', file])];
