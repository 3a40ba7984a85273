// Coolify's format: templates/compose/NAME.yaml is a compose file whose first comments describe it.
// Variables such as SERVICE_PASSWORD_DB and SERVICE_URL_APP_3000 request values and sites.
import { posix } from 'node:path';
import { isJsonObject, type JsonObject } from '../../../lib/json.ts';
import { type Reference, splitReferences } from '../../definition/interpolation.ts';
import { escapeText, mapModelStrings } from '../../definition/model-text.ts';
import { assembleProject, isMountedFile, mountedPath, withMountSource } from '../assemble.ts';
import {
  type ComposeDocument,
  environmentOf,
  itemsOf,
  parseComposeDocument,
  parseMount,
} from '../compose-document.ts';
import { createExpander, referenceTo, substitute, withDefaults } from '../expressions.ts';
import {
  type CatalogFormat,
  type GeneratedVariable,
  parseGeneratedLength,
  requiredText,
  type TemplateFile,
  unknownGeneratorError,
} from '../template.ts';
import { findCoolifySites } from './coolify-sites.ts';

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
    const written = parseComposeDocument(file, requiredText(files, file));
    const contents = new Map<string, string>();
    for (const service of Object.values(written.services)) adaptService(service, contents);
    const { sites, addressOf } = findCoolifySites(written, { name, port: Number(headerOf(files).port) });
    const generated = new Map<string, GeneratedVariable>();
    const shared = sharedValuesOf(written);
    const expander = createExpander();

    function specialValueOf(variable: string): string | undefined {
      const generator = generatorOf(variable);
      if (generator === undefined) return addressOf(variable);
      if (generator.generator === 'jwt') specialValueOf(JWT_KEY);
      generated.set(variable, { name: variable, ...generator });
      return referenceTo(variable);
    }

    function rewrite(text: string, resolving: readonly string[] = []): string {
      return expander.rewrite(text, (reference) => {
        const { name: variable, operator } = reference;
        const special = specialValueOf(variable);
        if (special !== undefined) return special;
        const value = resolving.includes(variable)
          ? undefined
          : (ownDefaultOf(reference) ?? shared.get(variable));
        const argument = rewrite(reference.argument, [...resolving, variable]);
        if (operator.endsWith('-') && argument !== '') return substitute(reference, undefined, argument);
        return substitute(reference, value && rewrite(value, [...resolving, variable]), argument);
      });
    }

    const document = mapModelStrings(written, (text) => rewrite(text)) as ComposeDocument;
    return assembleProject({ document, sites, contents, generated: [...generated.values()] });
  },
};

function headerOf(files: readonly TemplateFile[]): Record<string, string> {
  const lines = (files[0]?.content.toString() ?? '').matchAll(/^# ?(\w+):(.*)$/gm);
  return Object.fromEntries([...lines].map(([, key, value = '']) => [key, value.trim()]).reverse());
}

/** Replaces Coolify's own keys, and adds the texts of the service's mounted files to `contents`. */
function adaptService(service: JsonObject, contents: Map<string, string>): void {
  // Coolify gives every container all variables, and scripts rely on the special ones.
  const mentioned = JSON.stringify(service).match(/(?<=\$\{?)SERVICE_[A-Z0-9_]+/g) ?? [];
  const scripts = JSON.stringify([service.volumes, service.command, service.entrypoint]);
  const environment = environmentOf(service);
  for (const name of mentioned.filter((each) => scripts.includes(each))) environment[name] ??= null;
  for (const [name, value] of Object.entries(environment))
    if (value === null && name.startsWith('SERVICE_')) environment[name] = referenceTo(name);
  if (Object.keys(environment).length > 0) service.environment = environment;
  // Such a service is a task that exits.
  service.restart ??= service.exclude_from_hc ? 'no' : 'unless-stopped';
  delete service.exclude_from_hc;
  delete service.container_name;
  if (!service.volumes) return;
  service.volumes = itemsOf(service.volumes).map((item) => {
    const { source } = parseMount(item);
    const content = isJsonObject(item) ? item.content : undefined;
    const written = withDefaults(source, () => false);
    const path = typeof content === 'string' || /^\.(\/|$)/.test(written) ? mountedPath(written) : source;
    if (isMountedFile(path, content)) contents.set(path, escapeText(content));
    return source === '' ? item : withMountSource(item, path);
  });
}

/** In `${NAME:?VALUE}`, Coolify treats the message as the variable's first value. */
function ownDefaultOf({ operator, argument }: Reference): string | undefined {
  const isMessage = /\b(required|not set|missing)\b/i.test(argument);
  return argument === '' || operator.endsWith('+') || (operator.endsWith('?') && isMessage)
    ? undefined
    : argument;
}

/** In Coolify, a default and a service's own value also apply to the other references to that name. */
function sharedValuesOf(document: ComposeDocument): Map<string, string> {
  const values = new Map<string, string>();
  const assigned = Object.values(document.services).flatMap((service) =>
    Object.entries(environmentOf(service)),
  );
  for (const [, text] of assigned)
    for (const part of splitReferences(text ?? '')) {
      const value = typeof part === 'string' ? undefined : ownDefaultOf(part);
      if (typeof part !== 'string' && value && !values.has(part.name)) values.set(part.name, value);
    }
  for (const [name, text] of assigned)
    if (text && !text.includes(name) && !values.has(name)) values.set(name, text);
  return values;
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
