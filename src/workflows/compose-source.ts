import { load, YAMLException } from 'js-yaml';
import { z } from 'zod';
import { namedAppSource } from '../app/identity.ts';
import { parseCoveyExtension } from '../app/settings/extension.ts';
import { appNameFrom } from '../app/settings/name.ts';
import { formatSize } from '../lib/bytes.ts';
import { withStrictIndentation } from '../lib/compose-yaml.ts';
import { CoveyError, unlessInvalid } from '../lib/errors.ts';
import { MAX_COMPOSE_BYTES } from '../lib/input-rules.ts';
import { isJsonObject } from '../lib/json.ts';
import { commitOfLeaves, objectOf } from './git-objects.ts';

/** A source that consists of one compose file. `compose` is the file's text. */
const composeFileSchema = z.object({
  compose: z.string(),
  file: z
    .string()
    .regex(/^\w[\w.-]*$/)
    .default('compose.yaml'),
});

/** Returns the commit that `covey up` creates for a directory with only this file. */
export function commitOfComposeFile(source: unknown): ReturnType<typeof commitOfLeaves> {
  const { compose, file } = composeFileSchema.parse(source);
  return commitOfLeaves([{ path: file, mode: '100644', blob: objectOf('blob', Buffer.from(compose)) }]);
}

/** Validates a compose file, and returns its git objects and their destination. Errors: `invalid`. */
export function prepareComposeUpload(app: string, source: unknown) {
  const { compose: typed, file } = composeFileSchema.parse(source);
  const compose = typed.replace(/^\uFEFF/, '').replaceAll('\r\n', '\n');
  readComposeFile(compose);
  return { ...namedAppSource(app), ...commitOfComposeFile({ compose, file }) };
}

/** The defaults for a new app. Each is empty if the source suggests none. */
export interface SourceDefaults {
  name: string;
  master: string;
  slave: string;
}

const sourceSchema = z.union([composeFileSchema, z.object({ repo: z.string(), path: z.string() })]);

/** Returns the defaults of a compose file or a git URL, without the cluster. Errors: `invalid`. */
export function inspectAppSource(request: unknown): SourceDefaults {
  const source = sourceSchema.parse(request);
  if ('repo' in source) return { name: firstValidName([source.path, source.repo]), master: '', slave: '' };
  const project = readComposeFile(source.compose);
  const { name, master, replica, slave } = parseCoveyExtension(project['x-covey']).extension;
  const services = Object.values<Record<string, unknown> | null>(Object(project.services));
  const main =
    services.find((each) => each?.depends_on) ?? services.find((each) => each?.ports) ?? services[0];
  const image = typeof main?.image === 'string' ? main.image.split('/').at(-1)?.split(/[:@]/)[0] : '';
  return {
    name: firstValidName([name, project.name, image, 'app']),
    master: master ?? '',
    slave: replica || slave || '',
  };
}

const firstValidName = (texts: readonly unknown[]): string =>
  texts
    .map((text) => typeof text === 'string' && !text.includes('$') && unlessInvalid(() => appNameFrom(text)))
    .find(Boolean) || '';

/** Rejects a file that cannot be a complete project. The master validates everything else. */
function readComposeFile(text: string): Record<string, unknown> {
  if (Buffer.byteLength(text) > MAX_COMPOSE_BYTES)
    throw needsDirectory(`The compose file is larger than ${formatSize(MAX_COMPOSE_BYTES)}.`);
  const project = parseYaml(text);
  if (!isJsonObject(project) || !isJsonObject(project.services))
    throw new CoveyError('invalid', 'The compose file has no services.', {
      hint: 'Add a top-level `services:` key with at least one service.',
    });
  const [built] = Object.entries(project.services).find(([, service]) => buildsFromFiles(service)) ?? [];
  if (built !== undefined)
    throw needsDirectory(`Service ${built} has \`build:\`, which needs files besides the compose file.`);
  return project;
}

function buildsFromFiles(service: unknown): boolean {
  const { build, profiles } = Object(service);
  if (!build || profiles || build.dockerfile_inline) return false;
  const context: unknown = build.context ?? build;
  return typeof context !== 'string' || !/^(\w+:\/\/|git@)/.test(context);
}

const needsDirectory = (message: string): CoveyError =>
  new CoveyError('invalid', message, {
    hint: "Deploy from a git repository, or run `covey up` in the project's directory.",
  });

function parseYaml(text: string): unknown {
  try {
    // Only compose knows these two tags.
    return load(withStrictIndentation(text.replace(/ !(reset|override)\b/g, ' ')));
  } catch (cause) {
    if (!(cause instanceof YAMLException)) throw cause;
    const line = cause.mark ? ` in line ${cause.mark.line + 1}` : '';
    throw new CoveyError('invalid', `The compose file is not valid YAML${line}: ${cause.reason}.`, {
      hint: 'Indent with spaces, and close all quotes and brackets.',
    });
  }
}
