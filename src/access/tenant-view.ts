import { withoutUrlCredentials } from './repositories.ts';

/** The fields of an app that identify its owner, and by which it can be found in a text. */
export interface TenantViewApp {
  readonly name: string;
  /** The tenant who owns the app. */
  readonly owner: string | undefined;
  /** The compose project, which is the prefix of the app's container and volume names. */
  readonly project: string;
  readonly repo: string;
  readonly master: string;
  readonly slave: string | undefined;
  readonly volumes: readonly string[];
}

export interface TenantViewSource {
  readonly apps: readonly TenantViewApp[];
  readonly nodes: readonly { readonly name: string; readonly address: string }[];
}

/** One tenant's view of the cluster. */
export interface TenantView {
  /** The tenant's apps. */
  readonly apps: readonly TenantViewApp[];
  owns(app: string | undefined): boolean;
  /** Whether an app with this name belongs to another owner. */
  isForeign(app: string): boolean;
  /** Redacts the names of other owners' apps, and replaces node addresses with node names. */
  redact(text: string): string;
}

const OTHER_APP = 'another app';
const OTHER_REPOSITORY = 'another repository';

/**
 * @param requestText the text that the tenant sent. Words in it are not redacted: they reveal
 * nothing new, and redacting one would confirm that such an app exists.
 */
export function createTenantView(
  tenant: string,
  { apps, nodes }: TenantViewSource,
  requestText = '',
): TenantView {
  const own = apps.filter(({ owner }) => owner === tenant);
  const names = new Set(own.map(({ name }) => name));
  const others = apps.filter(({ name }) => !names.has(name));
  const ownWords = own.flatMap(wordsOf);
  // The first entry for a word wins, so a volume shared with another app keeps its name.
  const words = new Map<string, string | undefined>();
  const register = (word: string, replacement: string | undefined) => {
    if (word !== '' && !words.has(word)) words.set(word, replacement);
  };
  for (const word of [...ownWords, ...own.map(({ repo }) => repo)]) register(word, undefined);
  for (const word of others.flatMap(wordsOf)) register(word, OTHER_APP);
  for (const { repo } of others) register(repo, OTHER_REPOSITORY);
  for (const { name, address } of nodes) register(address, name);
  const pattern = wordPattern([...words.keys()]);
  const sent = `${requestText}\n${withoutUrlCredentials(requestText)}`;
  return {
    apps: own,
    owns: (app) => app !== undefined && names.has(app),
    isForeign: (app) => others.some(({ name }) => name === app),
    redact: (text) =>
      text.replace(pattern, (found: string, word: string) => {
        const replacement = words.get(word);
        return replacement === undefined || sent.includes(found) ? found : replacement;
      }),
  };
}

const wordsOf = ({ name, project, volumes }: TenantViewApp): string[] => [name, project, ...volumes];

/**
 * Returns a pattern that matches any of the words, longest first. A word matches alone, or as a
 * prefix followed by "_" or "-", as in container and volume names.
 */
function wordPattern(words: readonly string[]): RegExp {
  const all = words
    .filter((word) => word !== '')
    .toSorted((a, b) => b.length - a.length)
    .map((word) => word.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'));
  // An empty character class matches nothing.
  const any = all.length === 0 ? '[]' : all.join('|');
  return new RegExp(`(?<![A-Za-z0-9])(${any})(?:[_-][\\w-]*(?:[.][\\w-]+)*|(?![A-Za-z0-9]))`, 'g');
}

/** Returns a copy of a message with `change` applied to every string. Bytes are left unchanged. */
export function mapMessageStrings<T>(message: T, change: (text: string) => string): T {
  const walk = (value: unknown): unknown => {
    if (typeof value === 'string') return change(value);
    if (Array.isArray(value)) return value.map(walk);
    if (value === null || typeof value !== 'object' || value instanceof Uint8Array) return value;
    return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, walk(each)]));
  };
  return walk(message) as T;
}
