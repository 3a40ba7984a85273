import { readFile, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { CORE_SCHEMA, load, mergeTag, YAMLException } from 'js-yaml';
import { innermostIssues } from '../../app/definition/refine.ts';
import { HIDDEN } from '../../app/description/row.ts';
import { parseYamlNodes, YamlLineError, type YamlNode, yamlPairsOf } from '../../app/tenant/yaml-nodes.ts';
import { formatSize } from '../../lib/bytes.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { type LookUp, REFERENCE } from './references.ts';
import { type ClusterSpec, clusterFileSchema, mapScalars, type ValuePath } from './schema.ts';

const MAX_FILE_BYTES = 4 * 1024 * 1024;
/** Aliases can make a small file expand to any size. */
const MAX_VALUES = 200_000;

export interface ClusterFile {
  /** `HIDDEN` stands for each secret whose reference has no value. */
  spec: ClusterSpec;
  /** Sources are relative to this directory. */
  directory: string;
  /** Returns FILE:LINE for a value, or for the nearest of its parents that the file has. */
  locate(path: ValuePath): string;
  /** Returns the values of an app's secrets, which may be binary, without those that have none. */
  secretsOf(app: string): Record<string, Buffer>;
  /** The references without a value. */
  unset: { name: string; path: ValuePath }[];
}

/** The places whose values are texts, even if they look like numbers. `007` must not become `7`. */
const TEXT_PLACES =
  /^(settings\/|backup-store\/(password|credentials)|tenants\/[^/]+\/(ports|memory|disk|images)|apps\/[^/]+\/(variables|env-files|secrets|branch|protect\/\d+\/password))/;

/** The places at which a reference may lack its value, if the cluster has one. */
const SECRET_PLACES =
  /^(settings\/|backup-store\/(password|credentials)|apps\/[^/]+\/(variables|env-files|secrets|source|protect\/\d+\/password))/;

/** Reads and validates a cluster file. Errors: `not-found`, and `invalid` with the lines. */
export async function readClusterFile(file: string, lookUp: LookUp): Promise<ClusterFile> {
  const { document, root } = parseDocument(file, await readText(file));
  const locate = (path: ValuePath) => `${file}:${findNode(root, path).line}`;
  const problems: string[] = [];
  const unset: ClusterFile['unset'] = [];
  const binary = new Map<string, Buffer>();
  let count = 0;
  const resolveScalar = (scalar: unknown, path: ValuePath): unknown => {
    count += 1;
    if (count > MAX_VALUES) throw new CoveyError('invalid', `${file} has more than ${MAX_VALUES} values.`);
    const place = path.join('/');
    if (typeof scalar !== 'string') {
      const { node } = scalar !== null && TEXT_PLACES.test(place) ? findNode(root, path) : {};
      return node?.kind === 'text' ? node.text : scalar;
    }
    return scalar.replace(REFERENCE, (whole, escaped: string | undefined, name: string) => {
      if (escaped) return '${';
      const value = lookUp(name);
      if (value && whole === scalar) binary.set(place, value);
      if (value) return `${value}`;
      const isWhole = whole === scalar || path.at(-1) === 'source';
      if (isWhole && SECRET_PLACES.test(place)) unset.push({ name, path });
      else problems.push(`${locate(path)}: The variable ${name} is not set.`);
      return HIDDEN;
    });
  };
  // Keys with `x-` hold YAML anchors, as in a compose file.
  const sections = Object.entries(Object(document)).filter(([key]) => !key.startsWith('x-'));
  const { data: spec, error } = clusterFileSchema.safeParse(
    mapScalars(Object.fromEntries(sections), resolveScalar),
  );
  for (const issue of problems.length > 0 ? [] : (error?.issues.flatMap(innermostIssues) ?? [])) {
    const path = issue.path.map(String);
    const at = issue.code === 'unrecognized_keys' ? [...path, ...issue.keys.slice(0, 1)] : path;
    problems.push([locate(at), path.join('.'), issue.message].filter(Boolean).join(': '));
  }
  for (const name of Object.keys(spec?.tenants ?? {}).filter((each) =>
    Object.hasOwn(spec?.users ?? {}, each),
  ))
    problems.push(`${locate(['tenants', name])}: ${name} is also listed under \`users\`.`);
  if (!spec || problems.length > 0)
    throw new CoveyError('invalid', problems.slice(0, 20).join('\n'), {
      hint: 'Nothing was changed. See docs/reference/cluster-file.md.',
    });
  const secretsOf = (app: string) =>
    Object.fromEntries(
      Object.entries(spec.apps?.[app]?.secrets ?? {})
        .filter(([, text]) => text !== HIDDEN)
        .map(([name, text]) => [name, binary.get(`apps/${app}/secrets/${name}`) ?? Buffer.from(text)]),
    );
  return { spec, directory: dirname(resolve(file)), locate, secretsOf, unset };
}

async function readText(file: string): Promise<string> {
  try {
    if ((await stat(file)).size <= MAX_FILE_BYTES) return await readFile(file, 'utf8');
  } catch (cause) {
    throw new CoveyError('not-found', `Cannot read the cluster file: ${asCoveyError(cause).message}`, {
      cause,
    });
  }
  throw new CoveyError('invalid', `${file} is larger than ${formatSize(MAX_FILE_BYTES)}.`);
}

function parseDocument(file: string, text: string): { document: unknown; root: YamlNode } {
  const invalid = (line: number, what: string) =>
    new CoveyError('invalid', `${file}:${line}: ${what}.`, { hint: 'Nothing was changed.' });
  try {
    const [root] = parseYamlNodes(text);
    if (root?.kind === 'map')
      return { root, document: load(text, { schema: CORE_SCHEMA.withTags(mergeTag) }) };
  } catch (thrown) {
    if (thrown instanceof YamlLineError) throw invalid(thrown.line, thrown.what);
    if (thrown instanceof YAMLException) throw invalid((thrown.mark?.line ?? 0) + 1, thrown.reason);
    throw thrown;
  }
  throw invalid(1, 'The file must be a YAML mapping, as `covey cluster export` prints it');
}

function findNode(root: YamlNode, path: ValuePath): { node?: YamlNode | undefined; line: number } {
  let found: { node?: YamlNode | undefined; line: number } = { node: root, line: root.line };
  for (const key of path) {
    const { node, line } = found;
    const item = node?.kind === 'list' ? node.items[Number(key)] : undefined;
    const [pair] = yamlPairsOf(node, `${key}`);
    found = { node: item ?? pair?.value, line: item?.line ?? pair?.line ?? line };
  }
  return found;
}

/** The error for a reference without a value, if the cluster has none either. */
export function unsetReferenceError(file: ClusterFile, path: ValuePath): CoveyError {
  const { name = '' } = file.unset.find((each) => each.path.join('/') === path.join('/')) ?? {};
  const subject = name ? `The variable ${name} is not set` : 'The value is missing';
  return new CoveyError('invalid', `${file.locate(path)}: ${subject}, and the change needs its value.`, {
    hint: 'Nothing was changed. Export the variable, or pass `--secrets FILE`.',
  });
}
