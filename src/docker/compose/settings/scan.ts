import { posix } from 'node:path';
import {
  interpolateText,
  referencedNames,
  splitReferences,
  type VariableUse,
} from '../../../app/definition/interpolation.ts';
import type { AppSettings } from '../../../app/settings/settings.ts';
import { parseYamlNodes, type YamlNode, yamlPairsOf } from '../../../app/tenant/yaml-nodes.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { assertYamlWithinLimits } from '../../../lib/yaml-limits.ts';
import { escapesDirectory } from '../checkout.ts';
import { printComposeConfig } from '../load-model.ts';
import { parseConfigOutput } from '../model.ts';
import { ENV_FILE } from '../release-files.ts';
import { readComposeText } from './compose-text.ts';
import { type DockerCall, runComposeConfig } from './config-command.ts';
import { selectComposeFiles } from './project-files.ts';

/** In this module, the path of a file is relative to the root of the source. */

export interface ScanInput {
  root: string;
  settings: Pick<AppSettings, 'path' | 'files' | 'profiles'>;
  /** A tenant's project may read nothing outside its source. */
  isTenant: boolean;
  /** The variables that take precedence over those of any env file. */
  overrides: ReadonlyMap<string, string>;
  /** Returns the variables of an env file, or none if it is missing. */
  valuesOf(file: string): Promise<ReadonlyMap<string, string>>;
  call: DockerCall;
}

export interface LocatedVariableUse extends VariableUse {
  file: string;
  /** The keys that lead to the value, such as `services`, `web`, `image`. */
  keys: readonly string[];
}

interface EnvFileUse {
  file: string;
  /** Undefined for a file that fills `${…}`. */
  service?: string;
  isRequired: boolean;
  isRaw?: boolean;
}

/** What a project's compose files refer to, found without running compose. */
export interface ProjectScan {
  /** The directory that relative paths start from. */
  directory: string;
  /** The project's name in `.env` or in a compose file, which covey does not use. */
  declaredName: string | undefined;
  /** The files to pass to compose. */
  composeFiles: string[];
  /** The active profiles, and all that services name. */
  profiles: string[];
  declaredProfiles: Set<string>;
  /** `x-covey.variables`. */
  declaredVariables: Map<string, string>;
  /** The names of the services, including those of inactive profiles. */
  services: Set<string>;
  /** The variables that fill `${…}`. */
  values: ReadonlyMap<string, string>;
  /** The text of every compose file, including those of `include` and `extends`. */
  texts: Map<string, string>;
  labelFiles: string[];
  /** The project's `.env` comes first. The files of a service are in their declared order. */
  envFiles: EnvFileUse[];
  uses: LocatedVariableUse[];
  /**
   * The variables that the files refer to, including those that a default replaces.
   * `isEntireValue`: setting the variable replaces the entire value at `keys`.
   */
  references: (Pick<LocatedVariableUse, 'name' | 'keys'> & { isEntireValue: boolean })[];
  /** The values in the compose files that no variable contributes to. */
  literals: Set<string>;
}

/** The context in which a compose file is read. */
interface Scope {
  file: string;
  base: string;
  values: ReadonlyMap<string, string>;
}

/** The variables that are always set. Only the first two can be part of a path. */
const BUILT_IN_VALUES: readonly (readonly [string, string])[] = [
  ['PWD', '.'],
  ['HOME', '~'],
  ...['PATH', 'LANG', 'CONTAINER', 'COMPOSE_PROJECT_NAME'].map((name) => [name, name] as const),
];

/** Files can include and extend each other. No handwritten project reaches this limit. */
const MAX_REFERENCES = 2_000;

const RESOURCE_SECTIONS = ['networks', 'volumes', 'secrets', 'configs', 'models'];

/** Errors: `invalid` if there is no compose file, or one refers to a file outside the source. */
export async function scanProject(input: ScanInput): Promise<ProjectScan> {
  const { root, settings, isTenant, overrides, valuesOf } = input;
  const dotEnv = posix.join(settings.path, ENV_FILE);
  await assertInSource(root, settings.path, 'The project directory');
  const values = new Map([...(await valuesOf(dotEnv)), ...overrides]);
  // covey chooses the project's name.
  const nameInDotEnv = values.get('COMPOSE_PROJECT_NAME') || undefined;
  values.delete('COMPOSE_PROJECT_NAME');
  const { directory, composeFiles } = await selectComposeFiles(input, values);
  const scan: ProjectScan = {
    directory,
    declaredName: nameInDotEnv,
    composeFiles,
    profiles: [],
    declaredProfiles: new Set(),
    declaredVariables: new Map(),
    services: new Set(),
    values,
    texts: new Map(),
    labelFiles: [],
    envFiles: [{ file: dotEnv, isRequired: false }],
    uses: [],
    references: [],
    literals: new Set(),
  };
  const parsed = new Map<string, YamlNode[]>();
  let references = 0;

  async function documentsOf(file: string): Promise<YamlNode[]> {
    const documents = parsed.get(file) ?? (await readDocuments(input, file, scan.texts));
    parsed.set(file, documents);
    return documents;
  }

  function collect(node: YamlNode, scope: Scope, keys: readonly string[], seen = new Set<YamlNode>()): void {
    if (seen.has(node)) return;
    seen.add(node);
    if (node.kind === 'list') for (const item of node.items) collect(item, scope, keys, seen);
    for (const [key, value] of entriesOf(node)) collect(value, scope, [...keys, key], seen);
    if (node.kind !== 'text') return;
    const { text, uses } = interpolateText(node.text, scope.values);
    // In a list, a variable or a label is written as NAME=VALUE.
    const [, name, assigned = text] = /^([^=\s]+)=(.*)$/s.exec(text) ?? [];
    const located = name === undefined || keys.length !== 3 ? keys : [...keys, name];
    for (const use of uses) scan.uses.push({ ...use, file: scope.file, keys: located });
    const entire = soleVariableOf(located === keys ? node.text : node.text.slice(node.text.indexOf('=') + 1));
    for (const each of referencedNames(node.text))
      scan.references.push({ name: each, keys: located, isEntireValue: each === entire });
    if (uses.length === 0) for (const each of [text, assigned, ...text.split(/\s+/)]) scan.literals.add(each);
  }

  /** Returns undefined for a URL or a path on the machine, which only compose can read. */
  async function locate(written: string, { file, base }: Scope, key: string): Promise<string | undefined> {
    references += 1;
    if (references > MAX_REFERENCES)
      throw new CoveyError('invalid', `${file} refers to too many files, or to itself.`, {
        hint: 'Remove the circular `include` or `extends`.',
      });
    if (/^[/~]|^[\w+]+:\/\/|^git@|^github\.com\//.test(written)) {
      if (isTenant) throw outsideSourceError(`\`${key}: ${written}\` in ${file}`);
      return undefined;
    }
    const path = posix.join(base, written);
    await assertInSource(root, path, `\`${key}: ${written}\` in ${file}`);
    return path;
  }

  async function scanService(name: string, service: YamlNode, scope: Scope, own: YamlNode): Promise<void> {
    scan.services.add(name);
    const fields = entriesOf(service);
    const extended = fields.get('extends');
    if (extended) await scanExtended(name, extended, scope, own);
    collect(service, scope, ['services', name]);
    for (const profile of textsOf(fields.get('profiles'), scope)) scan.declaredProfiles.add(profile);
    for (const item of itemsOf(fields.get('env_file'))) {
      const [written = ''] = textsOf(entriesOf(item).get('path') ?? item, scope);
      const isRequired = textsOf(entriesOf(item).get('required'), scope)[0]?.toLowerCase() !== 'false';
      const isRaw = textsOf(entriesOf(item).get('format'), scope)[0] === 'raw';
      const file = written === '' ? undefined : await locate(written, scope, 'env_file');
      if (file !== undefined) scan.envFiles.push({ file, service: name, isRequired, isRaw });
    }
    for (const written of textsOf(fields.get('label_file'), scope)) {
      const file = await locate(written, scope, 'label_file');
      if (file !== undefined) scan.labelFiles.push(file);
    }
  }

  async function scanExtended(name: string, extended: YamlNode, scope: Scope, own: YamlNode): Promise<void> {
    const [written] = textsOf(entriesOf(extended).get('file'), scope);
    const [parent = ''] = textsOf(entriesOf(extended).get('service') ?? extended, scope);
    const file = await locate(written ?? '.', scope, 'extends');
    if (file === undefined) return;
    const parentScope = written ? { ...scope, file, base: posix.dirname(file) } : scope;
    for (const document of written ? await documentsOf(file) : [own]) {
      const service = entriesOf(entriesOf(document).get('services')).get(parent);
      if (service) await scanService(name, service, parentScope, document);
    }
  }

  async function scanIncluded(item: YamlNode, scope: Scope): Promise<void> {
    const fields = entriesOf(item);
    const locateAll = async (node: YamlNode | undefined) => {
      const paths = await Promise.all(textsOf(node, scope).map((each) => locate(each, scope, 'include')));
      return paths.filter((path) => path !== undefined);
    };
    const files = await locateAll(fields.get('path') ?? item);
    if (files[0] === undefined) return;
    const [base = posix.dirname(files[0])] = await locateAll(fields.get('project_directory'));
    const named = await locateAll(fields.get('env_file'));
    const inherited: (readonly [string, string])[] = [];
    for (const file of named.length > 0 ? named : [posix.join(base, ENV_FILE)]) {
      scan.envFiles.push({ file, isRequired: named.length > 0 });
      inherited.push(...(await valuesOf(file)));
    }
    for (const file of files)
      await scanFile({ file, base, values: new Map([...inherited, ...scope.values]) });
  }

  async function scanFile(scope: Scope): Promise<void> {
    for (const document of await documentsOf(scope.file)) {
      for (const [key, node] of entriesOf(document)) {
        if (key === 'services')
          for (const [name, service] of entriesOf(node)) await scanService(name, service, scope, document);
        else if (RESOURCE_SECTIONS.includes(key))
          for (const [name, resource] of entriesOf(node)) collect(resource, scope, [key, name]);
        else collect(node, scope, [key]);
        if (key === 'include') for (const item of itemsOf(node)) await scanIncluded(item, scope);
        if (key === 'name' && composeFiles.includes(scope.file))
          scan.declaredName = nameInDotEnv ?? textsOf(node, scope)[0];
        if (key !== 'x-covey' || !composeFiles.includes(scope.file)) continue;
        scan.profiles.push(...textsOf(entriesOf(node).get('profiles'), scope));
        for (const [name, value] of entriesOf(entriesOf(node).get('variables')))
          scan.declaredVariables.set(name, textsOf(value, scope).join());
      }
    }
  }

  const withBuiltIns = new Map([...BUILT_IN_VALUES, ...values]);
  for (const file of composeFiles) await scanFile({ file, base: directory, values: withBuiltIns });
  const fromDotEnv = (values.get('COMPOSE_PROFILES') ?? '').split(',').map((name) => name.trim());
  const choices = [settings.profiles, scan.profiles, fromDotEnv.filter((name) => name !== '')];
  return { ...scan, profiles: choices.find((names) => names.length > 0) ?? [] };
}

/** Returns NAME for a text such as `${NAME:-default}`, and undefined if the text has more. */
function soleVariableOf(text: string): string | undefined {
  const [part, ...others] = splitReferences(text);
  return typeof part === 'object' && others.length === 0 && !part.operator.endsWith('+')
    ? part.name
    : undefined;
}

async function readDocuments(
  { root, isTenant, call }: ScanInput,
  file: string,
  texts: Map<string, string>,
): Promise<YamlNode[]> {
  await assertInSource(root, file, `The compose file ${file}`);
  const text = await readComposeText(root, file, isTenant);
  if (text === undefined)
    throw new CoveyError('invalid', `The compose file ${file} does not exist.`, {
      hint: 'Correct the path. For a git repository, commit the file.',
    });
  texts.set(file, text);
  assertYamlWithinLimits(file, text);
  try {
    return parseYamlNodes(text);
  } catch (thrown) {
    const { code, message, hint } = asCoveyError(thrown);
    if (code !== 'invalid') throw thrown;
    // Compose must not read a tenant's file whose references are unknown.
    if (isTenant)
      throw new CoveyError('invalid', `${file}:${message}`, { cause: thrown, ...(hint && { hint }) });
    return parseYamlNodes(await printWithCompose(root, file, call));
  }
}

/** Returns a compose file as JSON, without interpolation. Compose accepts some invalid YAML. */
async function printWithCompose(root: string, file: string, call: DockerCall): Promise<string> {
  const flags = ['--project-name', 'scan', '--env-file', '/dev/null', '--file', posix.join(root, file)];
  const configFlags = ['--no-interpolate', '--no-path-resolution', '--no-normalize', '--no-consistency'];
  const config = () => runComposeConfig(call, { flags, configFlags, home: '~', pwd: '.' });
  const { stdout } = await printComposeConfig({ dir: root, file, config });
  return JSON.stringify(parseConfigOutput(stdout));
}

async function assertInSource(root: string, path: string, subject: string): Promise<void> {
  if (posix.isAbsolute(path) || (await escapesDirectory(root, path))) throw outsideSourceError(subject);
}

const outsideSourceError = (subject: string): CoveyError =>
  new CoveyError('invalid', `${subject} is outside the app's source.`, {
    hint: 'Move it into the source, or deploy a parent directory and select the project with `--path`.',
  });

/** Returns the entries of a map. Its own keys take precedence over those merged with `<<`. */
function entriesOf(node: YamlNode | undefined): Map<string, YamlNode> {
  const entries = new Map<string, YamlNode>();
  for (const { key, value } of yamlPairsOf(node)) if (!entries.has(key)) entries.set(key, value);
  return entries;
}

function itemsOf(node: YamlNode | undefined): readonly YamlNode[] {
  if (node === undefined || (node.kind === 'text' && ['', 'null', '~'].includes(node.text))) return [];
  return node.kind === 'list' ? node.items : [node];
}

/** Returns a text, or the texts of a list, with their variables filled in. */
const textsOf = (node: YamlNode | undefined, { values }: Scope): string[] =>
  itemsOf(node).flatMap((item) => (item.kind === 'text' ? [interpolateText(item.text, values).text] : []));
