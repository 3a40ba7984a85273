// Turns the `${…}` placeholders of template.toml into expressions.
import { asObject, type JsonObject } from '../../../lib/json.ts';
import type { Reference } from '../../definition/interpolation.ts';
import { escapeText } from '../../definition/model-text.ts';
import { additionalHost, type Expander, MAIN_HOST, overridable, referenceTo } from '../expressions.ts';
import {
  type GeneratedVariable,
  parseGeneratedLength,
  quoteTemplateText,
  templateError,
  unknownGeneratorError,
} from '../template.ts';

export interface DokployValues {
  /** The variables that the compose file can use. */
  env: ReadonlyMap<string, string>;
  /** Returns the value for a reference in the compose file, if the template has one. */
  composeValueOf(reference: Reference): string | undefined;
  /** The host of each site. */
  hosts: readonly string[];
  /** Returns the content of a mounted file. */
  content(path: string, text: string): string;
  generated: readonly GeneratedVariable[];
}

/** The place of a text in template.toml. A value that is generated there is named after it. */
interface Place {
  kind: 'variable' | 'env' | 'file';
  name: string;
}

type Generator = Omit<GeneratedVariable, 'name'>;

/** The generators without further inputs, with their default lengths. */
const SIMPLE_GENERATORS = new Map<string, Generator>([
  ['password', { generator: 'lowercase', length: 16 }],
  ['username', { generator: 'lowercase', length: 10 }],
  ['base64', { generator: 'base64', length: 32 }],
  ['hash', { generator: 'hex', length: 8 }],
  ['uuid', { generator: 'uuid' }],
  ['randomPort', { generator: 'port' }],
  ['timestamp', { generator: 'milliseconds' }],
  ['timestampms', { generator: 'milliseconds' }],
  ['timestamps', { generator: 'seconds' }],
]);

/** Dokploy sets `APP_NAME` to the name of the compose project, unless the template does. */
const appNameFor = (name: string): string | undefined =>
  name === 'APP_NAME' ? referenceTo('COMPOSE_PROJECT_NAME') : undefined;

const PLACEHOLDER = /\$\{([^{}]{1,200})\}/;
const PREFIXED_HOST = /(?<![\w-])([\w-]{1,63})-\$\{COVEY_DOMAIN\}/g;

/** Errors: `invalid`. */
export function createDokployValues(
  input: { variables: JsonObject; env: unknown; hosts: readonly string[] },
  { join }: Expander,
): DokployValues {
  const variables = new Map(Object.entries(input.variables).map(([name, value]) => [name, String(value)]));
  const written = parseEnv(input.env);
  const generated: GeneratedVariable[] = [];
  const resolved = new Map<string, string | undefined>();
  const hostPrefixes = new Set(
    input.hosts
      .map((text) => variables.get(text.slice('${'.length, -'}'.length)) ?? text)
      .flatMap((text) => /^([\w-]+)-\$\{\w+\}$/.exec(text)?.[1] ?? []),
  );
  let hasMainHost = false;

  /** Returns undefined if the name is not defined, or if its definition refers to itself. */
  function resolve(kind: 'variable' | 'env', name: string): string | undefined {
    const key = `${kind} ${name}`;
    const text = (kind === 'env' ? written : variables).get(name);
    if (text === undefined || resolved.has(key)) return resolved.get(key);
    resolved.set(key, undefined);
    const expression = expand(text, { kind, name });
    resolved.set(key, expression);
    return expression;
  }

  function expand(text: string, place: Place): string {
    // The placeholders are at the odd indexes.
    const expression = join([...text.split(PLACEHOLDER).entries()], ([index, part]) => {
      if (index % 2 === 1) return expandPlaceholder(part, place);
      return escapeText(place.kind === 'file' ? part : part.replaceAll('$$', '$'));
    });
    // `api-example.com` would be another owner's domain, so it becomes `api.example.com`.
    return expression.replace(PREFIXED_HOST, (host, prefix) =>
      hostPrefixes.has(prefix) ? `${prefix}.${MAIN_HOST}` : host,
    );
  }

  function expandPlaceholder(placeholder: string, place: Place): string {
    // Dokploy prefers a helper to a variable of its name. A generated one stays, as apps have stored its value.
    const isShadowed = SIMPLE_GENERATORS.has(placeholder) && !variables.get(placeholder)?.includes('${');
    const known =
      (isShadowed ? undefined : resolve('variable', placeholder)) ?? expandHelper(placeholder, place);
    if (known !== undefined) return known;
    const appName = written.has(placeholder) ? undefined : appNameFor(placeholder);
    if (appName !== undefined) return appName;
    // A file may have placeholders of its own program.
    if (place.kind === 'file') return escapeText(referenceTo(placeholder));
    const [, name, fallback = ''] = /^([A-Za-z_]\w*)(?::?-(.*))?$/.exec(placeholder) ?? [];
    if (name === undefined) throw unknownGeneratorError(placeholder);
    const fromEnv = resolve('env', name);
    if (fromEnv === undefined && /^[a-z][A-Za-z0-9]*$/.test(placeholder))
      throw unknownGeneratorError(placeholder);
    return overridable(name, fromEnv ?? escapeText(fallback));
  }

  function expandHelper(placeholder: string, place: Place): string | undefined {
    const [helper = '', argument] = placeholder.split(/:(.*)/s);
    if (placeholder === 'domain') return nextHost(place.name);
    if (placeholder === 'email')
      return overridable(place.name, `admin@${input.hosts.length > 0 ? MAIN_HOST : 'example.com'}`);
    if (helper.startsWith('timestamp') && argument !== undefined) return unixTimeOf(helper, argument);
    const generator = helper === 'jwt' ? jwtGenerator(argument) : SIMPLE_GENERATORS.get(helper);
    if (generator === undefined) return undefined;
    const hasLength = helper !== 'jwt' && argument !== undefined;
    const name = unusedName(place.name);
    generated.push({ name, ...generator, ...(hasLength && { length: parseGeneratedLength(argument) }) });
    return referenceTo(name);
  }

  /** The hosts of the sites are expanded first, so the first site gets the app's domain. */
  function nextHost(name: string): string {
    const isMain = !hasMainHost;
    hasMainHost = true;
    return isMain || !isHostOfSite ? MAIN_HOST : additionalHost(name, name);
  }

  function jwtGenerator(argument = '32'): Generator {
    if (/^\d+$/.test(argument)) return { generator: 'hex', length: 2 * parseGeneratedLength(argument) };
    const [key = '', claims = '{}'] = argument.split(/:(.*)/s);
    const resolvedOrLiteral = (text: string) => resolve('variable', text) ?? escapeText(text);
    return { generator: 'jwt', key: resolvedOrLiteral(key), claims: resolvedOrLiteral(claims) };
  }

  /** The name must stay the same in later versions of the template, or the value would be replaced. */
  function unusedName(wanted: string): string {
    const base = wanted.replace(/\W/g, '_').replace(/^(?=\d|$)/, '_');
    let name = base;
    for (let number = 2; generated.some((each) => each.name === name); number += 1)
      name = `${base}_${number}`;
    return name;
  }

  let isHostOfSite = true;
  const hosts = input.hosts.map((text, index) => {
    const name = `SITE_${index + 1}`;
    const host = expand(text, { kind: 'variable', name });
    // Any other host is a placeholder, or belongs to someone else.
    return host.includes(MAIN_HOST) ? host : nextHost(name);
  });
  isHostOfSite = false;
  const env = new Map([...written.keys()].map((name) => [name, resolve('env', name) ?? '']));
  return {
    env,
    hosts,
    generated,
    // Dokploy leaves a reference to `[variables]` empty, although the template means that value.
    composeValueOf: ({ name, operator }) =>
      env.get(name) ?? (operator === '' ? resolve('variable', name) : undefined) ?? appNameFor(name),
    content: (name, text) => expand(text, { kind: 'file', name }),
  };
}

function unixTimeOf(helper: string, date: string): string {
  const milliseconds = Date.parse(date);
  if (Number.isNaN(milliseconds)) throw templateError(`${quoteTemplateText(date)} is not a valid date.`);
  return String(helper === 'timestamps' ? Math.round(milliseconds / 1000) : milliseconds);
}

/** `env` is a table, or a list of tables and of lines in the format of `.env`. */
function parseEnv(env: unknown): Map<string, string> {
  const entries = [env].flat().flatMap((item): [string, string][] => {
    if (typeof item !== 'string')
      return Object.entries(asObject(item)).map(([name, value]) => [name, String(value)]);
    const [, name, value = ''] = /^\s*([\w.-]+)\s*=(.*)$/s.exec(item) ?? [];
    return name === undefined ? [] : [[name, value]];
  });
  const unquoted = (value: string) => /^(["'])(.*)\1$/s.exec(value)?.[2] ?? value.replace(/ #.*/, '').trim();
  return new Map(entries.map(([name, value]) => [name, unquoted(value.trim())]));
}
