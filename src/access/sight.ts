import { withoutUsers } from './repositories.ts';

/** What is looked at of an app to tell whose it is, and to find it in a text. */
export interface SeenApp {
  readonly name: string;
  /** The tenant whose app it is. */
  readonly owner: string | undefined;
  /** Its compose project, with which the names of its containers and volumes begin. */
  readonly project: string;
  readonly repo: string;
  readonly master: string;
  readonly slave: string | undefined;
  readonly volumes: readonly string[];
}

export interface SeenCluster {
  readonly apps: readonly SeenApp[];
  readonly nodes: readonly { readonly name: string; readonly address: string }[];
}

/** What one tenant sees of the cluster. */
export interface Sight {
  /** Its apps. */
  readonly apps: readonly SeenApp[];
  owns(app: string | undefined): boolean;
  /** Somebody else has an app of that name. */
  isForeign(app: string): boolean;
  /** The text without what names apps of others, and with names of nodes for their addresses. */
  text(text: string): string;
}

const OTHER = 'another app';
const REPOSITORY = 'another repository';

/**
 * @param asked what the tenant has said itself: that it is told again hides nothing, and a name
 * that was replaced in an answer to it would tell that there is such an app
 */
export function createSight(tenant: string, { apps, nodes }: SeenCluster, asked = ''): Sight {
  const own = apps.filter(({ owner }) => owner === tenant);
  const names = new Set(own.map(({ name }) => name));
  const others = apps.filter(({ name }) => !names.has(name));
  const ownWords = own.flatMap(wordsOf);
  // The first that a word is counts: its own before that of another app that shares a volume.
  const words = new Map<string, string | undefined>();
  const learn = (word: string, instead: string | undefined) => {
    if (word !== '' && !words.has(word)) words.set(word, instead);
  };
  for (const word of [...ownWords, ...own.map(({ repo }) => repo)]) learn(word, undefined);
  for (const word of others.flatMap(wordsOf)) learn(word, OTHER);
  for (const { repo } of others) learn(repo, REPOSITORY);
  for (const { name, address } of nodes) learn(address, name);
  const known = wordsIn([...words.keys()]);
  const said = `${asked}\n${withoutUsers(asked)}`;
  return {
    apps: own,
    owns: (app) => app !== undefined && names.has(app),
    isForeign: (app) => others.some(({ name }) => name === app),
    text: (text) =>
      text.replace(known, (found: string, word: string) => {
        const instead = words.get(word);
        return instead === undefined || said.includes(found) ? found : instead;
      }),
  };
}

const wordsOf = ({ name, project, volumes }: SeenApp): string[] => [name, project, ...volumes];

/**
 * Any of some words, the longest first, as words of their own or as the beginning of a longer one
 * with "_" or "-", as containers and volumes have it.
 */
function wordsIn(words: readonly string[]): RegExp {
  const all = words
    .filter((word) => word !== '')
    .toSorted((a, b) => b.length - a.length)
    .map((word) => word.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'));
  // Nothing is like the empty set.
  const any = all.length === 0 ? '[]' : all.join('|');
  return new RegExp(`(?<![A-Za-z0-9])(${any})(?:[_-][\\w-]*(?:[.][\\w-]+)*|(?![A-Za-z0-9]))`, 'g');
}

/** The same message with another text wherever it has one; bytes stay as they are. */
export function withTexts<T>(message: T, change: (text: string) => string): T {
  const walk = (value: unknown): unknown => {
    if (typeof value === 'string') return change(value);
    if (Array.isArray(value)) return value.map(walk);
    if (value === null || typeof value !== 'object' || value instanceof Uint8Array) return value;
    return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, walk(each)]));
  };
  return walk(message) as T;
}
