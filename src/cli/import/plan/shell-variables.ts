import { interpolateText } from '../../../app/definition/interpolation.ts';
import { type YamlNode, yamlPairsOf } from '../../../app/tenant/yaml-nodes.ts';
import type { HostContainer } from '../discover/containers.ts';

/** A value of a compose file, and the texts that it may have become in a container. */
interface Observation {
  template: string;
  candidates: readonly string[];
  /** False if Compose rewrites the value, so that a difference proves nothing. */
  isExact: boolean;
}

type Values = ReadonlyMap<string, string>;

/** covey sets these variables itself. */
const BUILT_IN_NAMES = ['PWD', 'HOME', 'PATH', 'COMPOSE_PROJECT_NAME'];

/**
 * Returns the variables with which the containers were created, if the env files lack them or have
 * other values. Such a variable came from the shell, or the file was edited later.
 * @param documents the compose files, in the order in which they override each other
 * @param known the variables of the env files
 */
export function recoverShellVariables(
  documents: readonly YamlNode[],
  containers: readonly HostContainer[],
  known: Values,
): Map<string, string> {
  const values = new Map(known);
  const observations = containers.flatMap((container) => observationsOf(documents, container));
  // A value with one variable is unambiguous, and resolves that variable for the others.
  observations.sort((one, other) => namesIn(one.template).length - namesIn(other.template).length);
  const confirmed = new Set<string>();
  for (const { template, candidates, isExact } of observations) {
    const names = namesIn(template);
    if (names.some((name) => BUILT_IN_NAMES.includes(name))) continue;
    const { text, uses } = interpolateText(template, values);
    const missing = uses.filter(({ isMissing }) => isMissing).map(({ name }) => name);
    const unconfirmed = names.filter((name) => !confirmed.has(name));
    const attempts = [missing, ...(isExact ? [...unconfirmed.map((name) => [name]), unconfirmed] : [])];
    const isExplained = missing.length === 0 && candidates.includes(text);
    const solution = isExplained
      ? new Map<string, string>()
      : attempts.flatMap((unknown) => solve({ template, candidates, isExact }, unknown, values) ?? [])[0];
    for (const [name, value] of solution ?? []) values.set(name, value);
    if (solution) for (const name of names) confirmed.add(name);
  }
  return new Map([...values].filter(([name, value]) => known.get(name) !== value));
}

const namesIn = (template: string): string[] => [
  ...new Set(
    [...template.replaceAll('$$', '').matchAll(/\$\{?([A-Za-z_]\w*)/g)].map(([, name = '']) => name),
  ),
];

/** Returns the only values for `unknown` that turn the template into a candidate, or undefined. */
function solve(
  { template, candidates }: Observation,
  unknown: readonly string[],
  values: Values,
): Values | undefined {
  const markers = unknown.map((name) => [name, `\0${name}\0`] as const);
  const { text, uses } = interpolateText(template, new Map([...values, ...markers]));
  if (unknown.length === 0 || uses.some(({ isMissing }) => isMissing)) return undefined;
  // The parts alternate between literal text and the name of a variable.
  const parts = text.split('\0');
  const matchesOf = (wildcard: string) => {
    const source = parts.map((part, index) => {
      if (index % 2 === 0) return RegExp.escape(part);
      const isRepeated = parts.some((other, at) => at < index && at % 2 === 1 && other === part);
      return isRepeated ? `\\k<${part}>` : `(?<${part}>${wildcard})`;
    });
    const pattern = new RegExp(`^${source.join('')}$`, 's');
    return candidates
      .map((candidate) => pattern.exec(candidate)?.groups)
      .filter((each) => each !== undefined);
  };
  const solutions = [...matchesOf('.*'), ...matchesOf('.*?')];
  const isUnique = new Set(solutions.map((each) => JSON.stringify(each))).size === 1;
  return isUnique ? new Map(Object.entries(solutions[0] ?? {})) : undefined;
}

function observationsOf(documents: readonly YamlNode[], container: HostContainer): Observation[] {
  const services = documents.map((each) => childOf(childOf(each, 'services'), container.service));
  const all = (key: string) => services.map((service) => childOf(service, key));
  const exact = (template: string | undefined, actual: string | undefined): Observation[] =>
    template === undefined || actual === undefined ? [] : [{ template, candidates: [actual], isExact: true }];
  const among = (key: string, candidates: readonly string[]): Observation[] =>
    all(key)
      .flatMap(textsOf)
      .map((template) => ({ template, candidates, isExact: false }));
  const mounts = container.mounts.flatMap(({ source, target, type }) =>
    type === 'bind' ? ['', ':ro', ':rw', ':z', ':Z'].map((mode) => `${source}:${target}${mode}`) : [],
  );
  const assignments = (key: string) => [...new Map(all(key).flatMap(assignmentsOf))];
  return [
    ...assignments('environment').flatMap(([name, template = `\${${name}}`]) =>
      exact(template, container.environment.get(name)),
    ),
    ...assignments('labels').flatMap(([name, template]) => exact(template, container.labels[name])),
    ...exact(all('image').flatMap(textsOf).at(-1), container.image),
    ...among('ports', container.ports),
    ...among('volumes', mounts),
  ].filter(({ template }) => template.includes('$'));
}

const childOf = (node: YamlNode | undefined, key: string): YamlNode | undefined =>
  yamlPairsOf(node, key)[0]?.value;

function textsOf(node: YamlNode | undefined): string[] {
  const items = node?.kind === 'list' ? node.items : [node];
  return items.flatMap((item) => (item?.kind === 'text' ? item.text : []));
}

/** Returns the entries of a map or a list. A name without a value is passed on from the shell. */
function assignmentsOf(node: YamlNode | undefined): [name: string, template: string | undefined][] {
  if (node?.kind === 'list')
    return textsOf(node).map((text) => {
      const [name = '', template] = text.split(/=(.*)/s);
      return [name, template];
    });
  // A map's own keys come first, and take precedence over merged ones.
  return yamlPairsOf(node)
    .toReversed()
    .map(({ key, value }) => [key, textsOf(value).find((text) => !['', 'null', '~'].includes(text))]);
}
