import { withoutUrlCredentials } from './repositories.ts';

/** The fields of an app that identify its owner, and by which it can be found in a text. */
export interface TenantViewApp {
  readonly name: string;
  /** The tenant who owns the app. */
  readonly owner: string | undefined;
  /** The compose project, which is the prefix of the app's container and volume names. */
  readonly project: string;
  readonly repo: string;
  /** The repository that the code comes from, if the app's settings have a source. */
  readonly source?: string | undefined;
  readonly master: string;
  readonly slave: string | undefined;
  readonly volumes: readonly string[];
  /** The name of each service's container, by service. */
  readonly containers?: Readonly<Record<string, string>>;
  /** The app's settings. Like a request, they are text that the owner has supplied. */
  readonly settings?: unknown;
  readonly isDurable?: boolean;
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
  /**
   * Like `redact`, for a field of a message. A value that only happens to equal the name of
   * another owner's app, such as the state "live" or the service "web", is left unchanged. So is
   * such a word in the summary of a plan, which describes only the tenant's own compose project.
   * An entrance that is a link from another owner's app loses its name.
   * @param parent the message that has the field
   */
  redactField(text: string, path: readonly string[], parent?: object): string;
}

/**
 * Whether a user has chosen the app's name, which may therefore be an ordinary word. A name that is
 * derived from a repository contains "_" and a hash.
 */
export const isPlainAppName = (name: string): boolean => /^[a-z0-9-]+$/.test(name);

/** The fields whose value can be the name of another app. */
const APP_NAME_FIELDS = ['app', 'apps', 'subject'];

/** The fixed values of an entrance's fields. They stay, even if another app has such a word as its name. */
const ENTRANCE_CONSTANTS: Readonly<Record<string, readonly string[]>> = {
  kind: ['site', 'path', 'port', 'haproxy', 'host-network', 'link', 'network'],
  clients: ['anyone', 'node', 'apps', 'nobody'],
  method: ['password', 'sign-in', 'addresses', 'project'],
};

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
  for (const word of [...ownWords, ...own.flatMap(repositoriesOf)]) register(word, undefined);
  for (const word of others.flatMap(wordsOf)) register(word, OTHER_APP);
  for (const repo of others.flatMap(repositoriesOf)) register(repo, OTHER_REPOSITORY);
  for (const { name, address } of nodes) register(address, name);
  const pattern = wordPattern([...words.keys()]);
  const plainApps = others.filter(({ name }) => isPlainAppName(name));
  const plainWords = new Set(plainApps.flatMap(({ name, project }) => [name, project]));
  const foreignContainers = plainApps.flatMap(({ containers = {} }) => Object.values(containers));
  const ownTerms = new Set([
    ...own.flatMap(({ containers = {} }) => Object.keys(containers)),
    ...nodes.map(({ name }) => name),
  ]);
  /** Whether a plain name refers to its app, and is not a service or part of a host or a path. */
  const isMention = (found: string, word: string, before: string, after: string): boolean => {
    if (found !== word) return found.startsWith(`${word}_`) || foreignContainers.includes(found);
    return !ownTerms.has(word) && !/([./_-]|service )$/i.test(before) && !/^[./:][\w/]/.test(after);
  };
  const supplied = [requestText, ...own.map(({ settings }) => messageStrings(settings))].join('\n');
  const sent = `${supplied}\n${withoutUrlCredentials(supplied)}`;
  const redactWords = (text: string, keepsPlainWords: boolean): string =>
    text.replace(pattern, (found: string, word: string, at: number) => {
      const replacement = words.get(word);
      if (replacement === undefined || sent.includes(found)) return found;
      const end = at + found.length;
      const isOtherUse =
        plainWords.has(word) &&
        (keepsPlainWords ||
          !isMention(found, word, text.slice(Math.max(0, at - 8), at), text.slice(end, end + 2)));
      return isOtherUse ? found : replacement;
    });
  return {
    apps: own,
    owns: (app) => app !== undefined && names.has(app),
    isForeign: (app) => others.some(({ name }) => name === app),
    redact: (text) => redactWords(text, false),
    redactField: (text, path, parent = {}) => {
      const field = path.at(-1) ?? '';
      if (path.includes('entrances')) {
        if (ENTRANCE_CONSTANTS[field]?.includes(text)) return text;
        if (field === 'name' && 'kind' in parent && parent.kind === 'link')
          return names.has(text) ? text : '';
      }
      const isValue = plainWords.has(text) && !APP_NAME_FIELDS.includes(field);
      return redactWords(text, isValue || (path[0] === 'plan' && path[1] === 'summary'));
    },
  };
}

const repositoriesOf = ({ repo, source = '' }: TenantViewApp): string[] => [repo, source];

const wordsOf = ({ name, project, volumes }: TenantViewApp): string[] => [name, project, ...volumes];

/**
 * Returns a pattern that matches any of the words, longest first. A word matches alone, or as a
 * prefix followed by "_" or "-", as in container and volume names.
 */
function wordPattern(words: readonly string[]): RegExp {
  const all = words
    .filter((word) => word !== '')
    .toSorted((a, b) => b.length - a.length)
    .map((word) => RegExp.escape(word));
  // An empty character class matches nothing.
  const any = all.length === 0 ? '[]' : all.join('|');
  return new RegExp(`(?<![A-Za-z0-9])(${any})(?:[_-][\\w-]*(?:[.][\\w-]+)*|(?![A-Za-z0-9]))`, 'g');
}

/**
 * Returns a copy of a message with `change` applied to every string. Bytes are left unchanged.
 * @param change receives the names of the fields that lead to the string, without list indexes, and
 * the message that has the last of them
 */
export function mapMessageStrings<T>(
  message: T,
  change: (text: string, path: readonly string[], parent: object) => string,
): T {
  const walk = (value: unknown, path: readonly string[], parent: object): unknown => {
    if (typeof value === 'string') return change(value, path, parent);
    if (Array.isArray(value)) return value.map((each) => walk(each, path, parent));
    if (value === null || typeof value !== 'object' || value instanceof Uint8Array) return value;
    return Object.fromEntries(
      Object.entries(value).map(([key, each]) => [key, walk(each, [...path, key], value)]),
    );
  };
  return walk(message, [], {}) as T;
}

/** Returns all strings of a message, joined by newlines. Byte fields are skipped. */
export function messageStrings(message: unknown): string {
  const texts: string[] = [];
  mapMessageStrings(message, (text) => {
    texts.push(text);
    return text;
  });
  return texts.join('\n');
}
