import { posix } from 'node:path';
import type { PolicyViolation } from './violation.ts';
import { parseYamlNodes, YamlLineError, type YamlNode, type YamlPair, yamlPairsOf } from './yaml-nodes.ts';

/** A checked-out repository, accessed by paths relative to its root. Only covey writes to it. */
export interface CheckoutReader {
  /** Returns undefined if the file does not exist. */
  read(path: string): Promise<string | undefined>;
  /** Whether a symbolic link in the path leads out of the repository. */
  leaves(path: string): Promise<boolean>;
}

/** A compose file in the repository, as written. */
export interface ComposeSourceFile {
  readonly file: string;
  readonly documents: readonly YamlNode[];
}

interface SupportedKeys {
  /** The supported keys of a compose file. Any other key might make compose read a file. */
  readonly top: ReadonlySet<string>;
  readonly service: ReadonlySet<string>;
}

/** A file that has not been scanned yet. Paths in it are relative to `base`. */
interface QueuedFile {
  file: string;
  base: string;
  from?: PolicyViolation;
}

/** Files can include each other. No handwritten repository reaches these limits. */
const MAX_COMPOSE_FILES = 200;
const MAX_FILE_REFERENCES = 2000;

/** The scan stops after this many violations. */
export const MAX_VIOLATIONS = 100;

/** The exact cause of a violation. With any other violation, the scan may have missed further ones. */
export type ViolationCause =
  | { kind: 'outside'; path: string }
  | { kind: 'link'; path: string }
  | { kind: 'variable'; name: string }
  | { kind: 'key' };

/**
 * Fills in the variables of a path, or returns it unchanged if their values are not certain.
 * @param isStart whether the path is in a file that compose starts with, and not in an included one
 */
type InterpolatePath = (path: string, isStart: boolean) => string;

const ADD_FILE_HINT = 'Add the file to the repository, and use its relative path.';

/**
 * Returns the compose files that compose would read, and the settings in them or in `.env` that
 * would expose or use anything outside the repository. Compose must not run if there are any.
 * @param starts the files that compose starts with, relative to `directory`
 * @param directory the project's directory, relative to the repository's root
 * @param interpolate allows variables in the paths of `env_file` and `label_file`
 */
export async function scanComposeFiles(
  checkout: CheckoutReader,
  {
    starts,
    directory = '.',
    known: supported,
    interpolate,
    onCause = () => undefined,
  }: {
    starts: readonly string[];
    directory?: string;
    known: SupportedKeys;
    interpolate?: InterpolatePath;
    onCause?: (violation: PolicyViolation, cause: ViolationCause) => void;
  },
): Promise<{ sources: ComposeSourceFile[]; refusals: PolicyViolation[] }> {
  const sources: ComposeSourceFile[] = [];
  const refusals: PolicyViolation[] = [];
  const refuse = (violation: PolicyViolation, cause: ViolationCause | undefined) => {
    refusals.push(violation);
    if (cause) onCause(violation, cause);
  };
  const seen = new Set<string>();
  let referenceCount = 0;
  const queue: QueuedFile[] = starts.map((file) => ({ file: posix.join(directory, file), base: directory }));
  // The pinned release runs from the root, so compose also reads the `.env` there.
  for (const file of new Set(['.env', posix.join(directory, '.env')]))
    for (const { name, ...violation } of await dotEnvViolations(checkout, file))
      refuse(violation, name === undefined ? undefined : { kind: 'variable', name });
  for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
    const { file, base, from } = next;
    // A file may have other variables when it is included.
    const key = [base, file, interpolate !== undefined && from === undefined].join('\0');
    if (seen.has(key)) continue;
    seen.add(key);
    if (seen.size > MAX_COMPOSE_FILES) {
      const what = `the app has more than ${MAX_COMPOSE_FILES} compose files, or a file includes itself`;
      refusals.push({ file, what, instead: 'Merge the files, or remove the circular include.' });
      break;
    }
    if (await checkout.leaves(file)) {
      refusals.push({
        ...(from ?? { file }),
        what: `${file} links to a path outside the repository`,
        instead: ADD_FILE_HINT,
      });
      continue;
    }
    const text = await checkout.read(file);
    if (text === undefined) {
      // Compose might treat the name of a missing file as a URL.
      if (from) refusals.push({ ...from, what: `${file} is not in the repository`, instead: ADD_FILE_HINT });
      continue;
    }
    let documents: YamlNode[];
    try {
      documents = parseYamlNodes(text);
    } catch (thrown) {
      if (!(thrown instanceof YamlLineError)) throw thrown;
      refusals.push({ file, line: thrown.line, what: thrown.what, instead: thrown.hint ?? '' });
      continue;
    }
    if (!sources.some((source) => source.file === file)) sources.push({ file, documents });
    for (const document of documents) {
      for (const refusal of unknownKeys(file, document, supported)) {
        refuse(refusal, { kind: 'key' });
        if (refusals.length > MAX_VIOLATIONS) return { sources, refusals };
      }
      for (const reference of referencedFiles(document)) {
        referenceCount += 1;
        if (referenceCount > MAX_FILE_REFERENCES || refusals.length > MAX_VIOLATIONS) {
          const what = `the compose files refer to more than ${MAX_FILE_REFERENCES} files, or too many references are not allowed`;
          return { sources, refusals: [...refusals, { file, what, instead: 'Refer to fewer files.' }] };
        }
        const at = { file, line: reference.line, what: '', instead: ADD_FILE_HINT };
        const isServiceFile = ['env_file', 'label_file'].includes(reference.key);
        const written =
          interpolate && isServiceFile ? interpolate(reference.path, from === undefined) : reference.path;
        const path = posix.join(base, written);
        const what = whyOutside(written, path);
        const outside = posix.isAbsolute(written) || NOT_LOCAL.test(written) ? written : path;
        if (what !== undefined)
          refuse(
            { ...at, what: `${reference.key}: ${what}` },
            written.includes('$') ? undefined : { kind: 'outside', path: outside },
          );
        else if (reference.kind === 'compose')
          queue.push({
            file: path,
            base: posix.join(base, reference.base ?? posix.dirname(reference.path)),
            from: at,
          });
        else if (await checkout.leaves(path))
          refuse(
            { ...at, what: `${reference.key}: ${written} links to a path outside the repository` },
            { kind: 'link', path },
          );
      }
    }
  }
  return { sources, refusals };
}

/** Compose treats these as a git repository or a registry. */
const NOT_LOCAL = /[:\\]|^~|^github\.com\//;

/**
 * Returns why a path is not in the repository, or undefined if it is.
 * @param joined the path relative to the repository's root
 */
function whyOutside(written: string, joined: string): string | undefined {
  if (written.includes('$')) return `${written} contains a variable, but the path must be literal`;
  if (NOT_LOCAL.test(written)) return `${written} is not a local path`;
  if (posix.isAbsolute(written) || joined === '..' || joined.startsWith('../'))
    return `${written} is outside the repository`;
  return undefined;
}

interface FileReference {
  key: string;
  line: number;
  path: string;
  /** `compose` is a compose file with paths relative to `base`. `text` is data for containers. */
  kind: 'compose' | 'text';
  base?: string | undefined;
}

/**
 * Yields the files that a compose file makes compose read. This is a generator because aliases can
 * repeat a long list any number of times.
 */
function* referencedFiles(document: YamlNode): Iterable<FileReference> {
  for (const { value } of yamlPairsOf(document, 'include'))
    for (const item of itemsOf(value)) yield* filesIncluded(item);
  for (const { value } of yamlPairsOf(document, 'services'))
    for (const service of yamlPairsOf(value)) yield* filesOfService(service);
}

function filesIncluded(item: YamlNode): FileReference[] {
  const text = (key: string) => yamlPairsOf(item, key).flatMap((pair) => textsOf(pair.value));
  const [directory] = text('project_directory');
  const paths = item.kind === 'text' ? [item] : text('path');
  // Without `project_directory`, compose reads the `.env` next to the first included file.
  const home = directory?.text ?? posix.dirname(paths[0]?.text ?? '.');
  const dotEnv = { line: item.line, text: posix.join(home, '.env') };
  return [
    ...paths.map((path) => ({ ...fileReference('include', path), kind: 'compose' as const, base: home })),
    ...(directory ? [fileReference('project_directory', directory)] : []),
    ...[...text('env_file'), dotEnv].map((path) => fileReference('include', path)),
  ];
}

function filesOfService({ value: service }: YamlPair): FileReference[] {
  const extended = yamlPairsOf(service, 'extends').flatMap(({ value }) => yamlPairsOf(value, 'file'));
  const texts = (['env_file', 'label_file'] as const).flatMap((key) =>
    yamlPairsOf(service, key).flatMap(({ value }) =>
      itemsOf(value).flatMap((item) => {
        const paths = item.kind === 'map' ? yamlPairsOf(item, 'path').map((pair) => pair.value) : [item];
        return paths.flatMap(textsOf).map((path) => fileReference(key, path));
      }),
    ),
  );
  return [
    ...extended.flatMap(({ value }) =>
      textsOf(value).map((path) => ({ ...fileReference('extends', path), kind: 'compose' as const })),
    ),
    ...texts,
  ];
}

const fileReference = (key: string, { line, text }: { line: number; text: string }): FileReference => ({
  key,
  line,
  path: text,
  kind: 'text',
});

const itemsOf = (node: YamlNode): readonly YamlNode[] => (node.kind === 'list' ? node.items : [node]);

const textsOf = (node: YamlNode) => itemsOf(node).flatMap((item) => (item.kind === 'text' ? [item] : []));

function* unknownKeys(file: string, document: YamlNode, supported: SupportedKeys): Iterable<PolicyViolation> {
  const unknown = (pairs: readonly YamlPair[], keys: ReadonlySet<string>, prefix: string) =>
    pairs
      .filter(({ key }) => !keys.has(key) && !key.startsWith('x-'))
      .map(({ key, line }) => ({
        file,
        line,
        what: `${prefix}${key}: this setting is unknown to covey`,
        instead: 'Remove it, or contact a cluster admin if your app needs it.',
      }));
  yield* unknown(yamlPairsOf(document), supported.top, '');
  for (const { value: services } of yamlPairsOf(document, 'services'))
    for (const { key, value } of yamlPairsOf(services))
      yield* unknown(yamlPairsOf(value), supported.service, `service ${key}: `);
}

/**
 * Compose loads all of `.env` into its own environment and that of its child processes. These
 * variables would change which files it reads, which Docker it uses, or which libraries are loaded.
 */
const RESERVED_VARIABLE = new RegExp(
  '(?<![A-Za-z0-9_])(?:' +
    '(?:COMPOSE|DOCKER|BUILDX|BUILDKIT|GIT|LD|SSH|SSL|OTEL|XDG|GLIBC|MALLOC|GRPC)_\\w+|' +
    'GO(?:DEBUG|GC|MEMLIMIT|MAXPROCS|TRACEBACK|COVERDIR)|(?:HTTPS?|ALL|NO|FTP)_PROXY|(?:https?|all|no|ftp)_proxy|' +
    'PATH|HOME|TMPDIR|BASH_ENV|GCONV_PATH|HOSTALIASES|LOCALDOMAIN|RES_OPTIONS)(?=\\s*(?:[=:]|$))',
  'gm',
);

/** These only select services, or set the project name, which covey overrides. */
const HARMLESS_VARIABLES = ['COMPOSE_PROFILES', 'COMPOSE_PROJECT_NAME'];

async function dotEnvViolations(
  checkout: CheckoutReader,
  file: string,
): Promise<(PolicyViolation & { name?: string })[]> {
  if (await checkout.leaves(file))
    return [{ file, what: `${file} links to a path outside the repository`, instead: ADD_FILE_HINT }];
  const text = (await checkout.read(file)) ?? '';
  // Match anywhere in a line, because compose continues parsing after a quoted value.
  return [...text.matchAll(RESERVED_VARIABLE)]
    .filter(([name]) => !HARMLESS_VARIABLES.includes(name))
    .map(({ 0: name, index }) => ({
      file,
      name,
      line: text.slice(0, index).split('\n').length,
      what: `\`${name}\` would configure Docker Compose itself`,
      instead:
        name === 'COMPOSE_FILE'
          ? 'Rename the file to compose.yaml, or list it under `include` in compose.yaml.'
          : 'Remove it. Set variables for a container under `environment` in its service.',
    }));
}
