// Coolify's format: templates/compose/NAME.yaml is a compose file whose first comments describe it.
// Variables such as SERVICE_PASSWORD_DB and SERVICE_URL_APP_3000 request values and sites.
import { posix } from 'node:path';
import { isJsonObject, type JsonObject } from '../../../lib/json.ts';
import { escapeText, mapModelStrings } from '../../definition/model-text.ts';
import { assembleProject, isMountedFile, mountedPath, withMountSource } from '../assemble.ts';
import {
  type ComposeDocument,
  environmentOf,
  itemsOf,
  parseComposeDocument,
  parseMount,
} from '../compose-document.ts';
import { createExpander, defaultOf, referenceTo, substitute } from '../expressions.ts';
import { joinDefaultNetwork } from '../services.ts';
import {
  type CatalogFormat,
  type GeneratedVariable,
  parseGeneratedLength,
  requiredText,
  type TemplateFile,
  unknownGeneratorError,
} from '../template.ts';
import { findCoolifySites } from './coolify-sites.ts';
import { findCoolifyVariables, passToAllServices } from './coolify-variables.ts';

const DIRECTORY = 'templates/compose';

export const coolifyFormat: CatalogFormat = {
  locate: (paths) =>
    paths.flatMap((path) => {
      const [, name] = /^templates\/compose\/([^/]+)\.ya?ml$/.exec(path) ?? [];
      return name === undefined ? [] : [{ name, directory: DIRECTORY, paths: [posix.basename(path)] }];
    }),

  describe({ name }, files) {
    const { ignore, slogan = '', category = '', tags = '', documentation = '', logo = '' } = headerOf(files);
    if (ignore === 'true') return undefined;
    return {
      title: name.replaceAll('-', ' ').replace(/^./, (first) => first.toUpperCase()),
      description: slogan,
      tags: `${category},${tags}`.split(','),
      website: documentation,
      logo: /^svgs\/[^/]+$/.test(logo) ? `public/${logo}` : undefined,
    };
  },

  convert(name, files) {
    const file = files[0]?.path ?? `${name}.yaml`;
    const written = parseComposeDocument(file, requiredText(files, file), { mergesLists: true });
    const contents = new Map<string, string>();
    for (const service of Object.values(written.services)) adaptService(service, contents);
    const { sites, addressOf } = findCoolifySites(written, { name, port: Number(headerOf(files).port) });
    const generated = new Map<string, GeneratedVariable>();
    const variables = findCoolifyVariables(written);
    const inherited = passToAllServices(written, variables.stored);
    const expander = createExpander();

    function specialValueOf(variable: string): string | undefined {
      const generator = generatorOf(variable);
      if (generator === undefined) return addressOf(variable) ?? serviceNamedBy(variable, written);
      if (generator.generator === 'jwt') specialValueOf(JWT_KEY);
      generated.set(variable, { name: variable, ...generator });
      return referenceTo(variable);
    }

    function rewrite(text: string, resolving: readonly string[] = []): string {
      return expander.rewrite(text, (reference) => {
        const { name: variable, operator } = reference;
        const special = specialValueOf(variable);
        if (special !== undefined) return special;
        const value = resolving.includes(variable) ? undefined : variables.valueFor(reference);
        const argument = rewrite(reference.argument, [...resolving, variable]);
        if (operator.endsWith('-') && value === reference.argument)
          return substitute(reference, undefined, argument);
        return substitute(reference, value && rewrite(value, [...resolving, variable]), argument);
      });
    }

    const document = mapModelStrings(written, (text) => rewrite(text)) as ComposeDocument;
    return {
      ...assembleProject({ document, sites, contents, generated: [...generated.values()] }),
      inherited,
    };
  },
};

/** Returns the service for `SERVICE_NAME_*`, or undefined for any other variable. */
const serviceNamedBy = (variable: string, { services }: ComposeDocument): string | undefined =>
  Object.keys(services).find(
    (name) => variable === `SERVICE_NAME_${name.replace(/[-.]/g, '_').toUpperCase()}`,
  );

function headerOf(files: readonly TemplateFile[]): Record<string, string> {
  const lines = (files[0]?.content.toString() ?? '').matchAll(/^# ?(\w+):(.*)$/gm);
  return Object.fromEntries([...lines].map(([, key, value = '']) => [key, value.trim()]).reverse());
}

/** Replaces Coolify's own keys, and adds the texts of the service's mounted files to `contents`. */
function adaptService(service: JsonObject, contents: Map<string, string>): void {
  // A script may use a special variable that no `environment` mentions.
  const mentioned = JSON.stringify(service).match(/(?<=\$\{?)SERVICE_[A-Z0-9_]+/g) ?? [];
  const scripts = JSON.stringify([service.volumes, service.command, service.entrypoint]);
  const environment = environmentOf(service);
  for (const name of mentioned.filter((each) => scripts.includes(each))) environment[name] ??= null;
  for (const [name, value] of Object.entries(environment))
    if (value === null && name.startsWith('SERVICE_')) environment[name] = referenceTo(name);
  if (Object.keys(environment).length > 0) service.environment = environment;
  service.restart ??= 'unless-stopped';
  joinDefaultNetwork(service);
  delete service.exclude_from_hc;
  delete service.container_name;
  if (!service.volumes) return;
  service.volumes = itemsOf(service.volumes).map((item) => {
    const { source } = parseMount(item);
    const content = isJsonObject(item) ? item.content : undefined;
    const written = defaultOf(source).replace(/^~(?=\/|$)/, '.');
    const path = typeof content === 'string' || /^\.(\/|$)/.test(written) ? mountedPath(written) : source;
    if (isMountedFile(path, content)) contents.set(path, escapeText(content));
    return source === '' ? item : withMountSource(item, path);
  });
}

const JWT_KEY = 'SERVICE_PASSWORD_JWT';

const supabaseToken = (role: string): Omit<GeneratedVariable, 'name'> => ({
  generator: 'jwt',
  key: referenceTo(JWT_KEY),
  claims: JSON.stringify({ iss: 'supabase', role }),
});

/** By the word after `SERVICE_`, with the default lengths. Coolify's BASE64 is not encoded. */
const GENERATORS = new Map<string, Omit<GeneratedVariable, 'name'>>([
  ['PASSWORD', { generator: 'alphanumeric', length: 32 }],
  ['PASSWORDWITHSYMBOLS', { generator: 'symbols', length: 32 }],
  ['BASE64', { generator: 'alphanumeric', length: 32 }],
  ['REALBASE64', { generator: 'base64', length: 32 }],
  ['HEX', { generator: 'hex', length: 32 }],
  ['USER', { generator: 'lowercase', length: 16 }],
  ['LOWERCASEUSER', { generator: 'lowercase', length: 16 }],
  ['SUPABASEANON', supabaseToken('anon')],
  ['SUPABASESERVICE', supabaseToken('service_role')],
]);

/** Other names that start with `SERVICE_` are optional inputs, but these would be empty secrets. */
const LOOKS_LIKE_GENERATOR = /^(PASSWORD|(REAL)?BASE\d|HEX|HASH|UUID|JWT$|RSA|RANDOM|SECRET|SUPABASE)/;

/** @throws CoveyError `invalid` for an unknown generator */
function generatorOf(variable: string): Omit<GeneratedVariable, 'name'> | undefined {
  const [, word = '', length] = /^SERVICE_([A-Z0-9]+)(?:_(\d+))?_./.exec(variable) ?? [];
  const generator = GENERATORS.get(word);
  if (generator === undefined && LOOKS_LIKE_GENERATOR.test(word))
    throw unknownGeneratorError(`SERVICE_${word}`);
  return generator && { ...generator, ...(length && { length: parseGeneratedLength(length) }) };
}
