import { posix } from 'node:path';
import { asCoveyError } from '../../lib/errors.ts';
import { type Pair, type Place, pairsOf, readPlaces } from './places.ts';
import type { Refusal } from './refusal.ts';

/** A checked-out repository, by paths below its top. Nobody but covey writes there. */
export interface Checkout {
  /** Undefined: there is no such file. */
  read(path: string): Promise<string | undefined>;
  /** Whether a link on the way leads out of the repository. */
  leaves(path: string): Promise<boolean>;
}

/** A compose file of the repository, as it is written. */
export interface Source {
  readonly file: string;
  readonly documents: readonly Place[];
}

interface Known {
  /** The keys of compose files that are known: any other one may make compose read a file. */
  readonly top: ReadonlySet<string>;
  readonly service: ReadonlySet<string>;
}

/** A file that is still to be looked at: paths in it are relative to `base`. */
interface Next {
  file: string;
  base: string;
  from?: Refusal;
}

/** With these a repository is more than anybody wrote by hand: files may include each other. */
const MOST_FILES = 200;
const MOST_NAMED = 2000;

/** So many refusals are enough to begin with. */
const MOST_TOLD = 100;

const ITSELF = 'Add the file to the repository, and use its relative path.';

/**
 * The compose files that compose would read, and what of them, or of `.env`, would show or take
 * what is outside of the repository. Compose must not read it while there is any of that.
 * @param starts the names that compose looks for
 */
export async function readSources(
  checkout: Checkout,
  { starts, known }: { starts: readonly string[]; known: Known },
): Promise<{ sources: Source[]; refusals: Refusal[] }> {
  const sources: Source[] = [];
  const refusals: Refusal[] = [];
  const seen = new Set<string>();
  let looked = 0;
  const queue: Next[] = starts.map((file) => ({ file, base: '.' }));
  refusals.push(...(await refusedVariables(checkout)));
  for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
    const { file, base, from } = next;
    if (seen.has(`${base}\0${file}`)) continue;
    seen.add(`${base}\0${file}`);
    if (seen.size > MOST_FILES) {
      const what = `the app has more than ${MOST_FILES} compose files, or a file includes itself`;
      refusals.push({ file, what, instead: 'Merge the files, or remove the circular include.' });
      break;
    }
    if (await checkout.leaves(file)) {
      refusals.push({
        ...(from ?? { file }),
        what: `${file} links to a path outside the repository`,
        instead: ITSELF,
      });
      continue;
    }
    const text = await checkout.read(file);
    if (text === undefined) {
      // Compose may take such a name for an address.
      if (from) refusals.push({ ...from, what: `${file} is not in the repository`, instead: ITSELF });
      continue;
    }
    let documents: Place[];
    try {
      documents = readPlaces(text);
    } catch (thrown) {
      const { message, hint = '', code } = asCoveyError(thrown);
      if (code !== 'invalid') throw thrown;
      const [, line, what = message] = /^(\d+): (.*)$/s.exec(message) ?? [];
      refusals.push({ file, line: Number(line), what, instead: hint });
      continue;
    }
    if (!sources.some((source) => source.file === file)) sources.push({ file, documents });
    for (const document of documents) {
      for (const refusal of unknownKeys(file, document, known)) {
        refusals.push(refusal);
        if (refusals.length > MOST_TOLD) return { sources, refusals };
      }
      for (const named of filesNamed(document)) {
        looked += 1;
        if (looked > MOST_NAMED || refusals.length > MOST_TOLD) {
          const what = `the compose files refer to more than ${MOST_NAMED} files, or too many references are not allowed`;
          return { sources, refusals: [...refusals, { file, what, instead: 'Refer to fewer files.' }] };
        }
        const at = { file, line: named.line, what: '', instead: ITSELF };
        const path = posix.join(base, named.path);
        const what = whyOutside(named.path, path);
        if (what !== undefined) refusals.push({ ...at, what: `${named.key}: ${what}` });
        else if (named.kind === 'compose')
          queue.push({
            file: path,
            base: posix.join(base, named.base ?? posix.dirname(named.path)),
            from: at,
          });
        else if (await checkout.leaves(path))
          refusals.push({
            ...at,
            what: `${named.key}: ${named.path} links to a path outside the repository`,
          });
      }
    }
  }
  return { sources, refusals };
}

/** Why a path, as written, is none of the repository. `joined`: from its top. */
function whyOutside(written: string, joined: string): string | undefined {
  if (written.includes('$')) return `${written} contains a variable, but the path must be literal`;
  // What compose takes for a repository of git or a registry.
  if (/[:\\]|^~|^github\.com\//.test(written)) return `${written} is not a local path`;
  if (posix.isAbsolute(written) || joined === '..' || joined.startsWith('../'))
    return `${written} is outside the repository`;
  return undefined;
}

interface Named {
  key: string;
  line: number;
  path: string;
  /** `compose`: read as a compose file, whose paths begin at `base`; `text`: for containers. */
  kind: 'compose' | 'text';
  base?: string | undefined;
}

/**
 * The files that compose reads because a compose file names them, one by one: aliases can bring in
 * a long list any number of times.
 */
function* filesNamed(document: Place): Iterable<Named> {
  for (const { value } of pairsOf(document, 'include'))
    for (const item of itemsOf(value)) yield* filesIncluded(item);
  for (const { value } of pairsOf(document, 'services'))
    for (const service of pairsOf(value)) yield* filesOfService(service);
}

function filesIncluded(item: Place): Named[] {
  const text = (key: string) => pairsOf(item, key).flatMap((pair) => textsOf(pair.value));
  const [folder] = text('project_directory');
  const paths = item.kind === 'text' ? [item] : text('path');
  // Beside the first of them, where nothing else is said, compose reads a file .env.
  const home = folder?.text ?? posix.dirname(paths[0]?.text ?? '.');
  const own = { line: item.line, text: posix.join(home, '.env') };
  return [
    ...paths.map((path) => ({ ...named('include', path), kind: 'compose' as const, base: home })),
    ...(folder ? [named('project_directory', folder)] : []),
    ...[...text('env_file'), own].map((path) => named('include', path)),
  ];
}

function filesOfService({ value: service }: Pair): Named[] {
  const extended = pairsOf(service, 'extends').flatMap(({ value }) => pairsOf(value, 'file'));
  const texts = (['env_file', 'label_file'] as const).flatMap((key) =>
    pairsOf(service, key).flatMap(({ value }) =>
      itemsOf(value).flatMap((item) => {
        const paths = item.kind === 'map' ? pairsOf(item, 'path').map((pair) => pair.value) : [item];
        return paths.flatMap(textsOf).map((path) => named(key, path));
      }),
    ),
  );
  return [
    ...extended.flatMap(({ value }) =>
      textsOf(value).map((path) => ({ ...named('extends', path), kind: 'compose' as const })),
    ),
    ...texts,
  ];
}

const named = (key: string, { line, text }: { line: number; text: string }): Named => ({
  key,
  line,
  path: text,
  kind: 'text',
});

const itemsOf = (place: Place): readonly Place[] => (place.kind === 'list' ? place.items : [place]);

const textsOf = (place: Place) => itemsOf(place).flatMap((item) => (item.kind === 'text' ? [item] : []));

function* unknownKeys(file: string, document: Place, known: Known): Iterable<Refusal> {
  const unknown = (pairs: readonly Pair[], keys: ReadonlySet<string>, whose: string) =>
    pairs
      .filter(({ key }) => !keys.has(key) && !key.startsWith('x-'))
      .map(({ key, line }) => ({
        file,
        line,
        what: `${whose}${key}: this setting is unknown to covey`,
        instead: 'Remove it, or contact a cluster admin if your app needs it.',
      }));
  yield* unknown(pairsOf(document), known.top, '');
  for (const { value: services } of pairsOf(document, 'services'))
    for (const { key, value } of pairsOf(services))
      yield* unknown(pairsOf(value), known.service, `service ${key}: `);
}

/**
 * Compose takes all of `.env` into its own environment, and that of what it starts. These names
 * mean something there: which files it reads, where Docker is, which library is loaded.
 */
const TAKEN = new RegExp(
  '(?<![A-Za-z0-9_])(?:' +
    '(?:COMPOSE|DOCKER|BUILDX|BUILDKIT|GIT|LD|SSH|SSL|OTEL|XDG|GLIBC|MALLOC|GRPC)_\\w+|' +
    'GO(?:DEBUG|GC|MEMLIMIT|MAXPROCS|TRACEBACK|COVERDIR)|(?:HTTPS?|ALL|NO|FTP)_PROXY|(?:https?|all|no|ftp)_proxy|' +
    'PATH|HOME|TMPDIR|BASH_ENV|GCONV_PATH|HOSTALIASES|LOCALDOMAIN|RES_OPTIONS)(?=\\s*(?:[=:]|$))',
  'gm',
);

/** They say nothing but which services run, and what is replaced by the app's own name. */
const HARMLESS = ['COMPOSE_PROFILES', 'COMPOSE_PROJECT_NAME'];

async function refusedVariables(checkout: Checkout): Promise<Refusal[]> {
  const file = '.env';
  if (await checkout.leaves(file))
    return [{ file, what: `${file} links to a path outside the repository`, instead: ITSELF }];
  const text = (await checkout.read(file)) ?? '';
  // Anywhere: after a quoted value compose goes on in the same line.
  return [...text.matchAll(TAKEN)]
    .filter(([name]) => !HARMLESS.includes(name))
    .map(({ 0: name, index }) => ({
      file,
      line: text.slice(0, index).split('\n').length,
      what: `\`${name}\` would configure Docker Compose itself`,
      instead:
        name === 'COMPOSE_FILE'
          ? 'Rename the file to compose.yaml, or list it under `include` in compose.yaml.'
          : 'Remove it. Set variables for a container under `environment` in its service.',
    }));
}
