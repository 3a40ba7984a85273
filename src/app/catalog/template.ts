// The types and limits that all catalog formats share.
import { formatSize } from '../../lib/bytes.ts';
import { CoveyError } from '../../lib/errors.ts';
import { COMPOSE_FILES } from '../../lib/input-rules.ts';

/** A regular file. Its path is relative to the directory of its template or project. */
export interface TemplateFile {
  path: string;
  content: Buffer;
  isExecutable: boolean;
}

/**
 * - `alphanumeric`: letters of both cases and digits. `symbols` also has "-" and "_".
 * - `lowercase`: a lower-case letter, followed by such letters and digits.
 * - `base64`: `length` counts the bytes before they are encoded.
 * - `seconds`, `milliseconds`: the Unix time of the installation.
 * - `jwt`: an HS256 token.
 */
type Generator =
  | 'alphanumeric'
  | 'symbols'
  | 'lowercase'
  | 'hex'
  | 'base64'
  | 'uuid'
  | 'port'
  | 'seconds'
  | 'milliseconds'
  | 'jwt';

/** A variable that gets its value once, when the app first needs it. */
export interface GeneratedVariable {
  name: string;
  generator: Generator;
  length?: number;
  /** For `jwt`: the signing key and the claims as JSON. Both may refer to earlier variables. */
  key?: string;
  claims?: string;
}

/** An ordinary compose project. None of its files contains a generated value. */
export interface TemplateProject {
  files: TemplateFile[];
  generated: GeneratedVariable[];
  /** By service, the variables that it has only because its platform passes them to every container. */
  inherited?: ReadonlyMap<string, readonly string[]>;
}

/** What a catalog shows about a template. Every field is untrusted text. */
export interface TemplateDescription {
  title: string;
  description: string;
  tags: string[];
  website: string;
  /** The path of an image, relative to the root of the catalog. */
  logo: string | undefined;
}

/** The files of one template. `paths` are relative to `directory`, which is relative to the catalog. */
export interface TemplateLocation {
  name: string;
  directory: string;
  paths: string[];
}

/** A layout of catalogs. `describe` and `convert` throw `invalid` for a malformed template. */
export interface CatalogFormat {
  /** Returns the templates among the paths of a catalog. */
  locate(paths: readonly string[]): TemplateLocation[];
  /** Returns undefined if the catalog has withdrawn the template. */
  describe(location: TemplateLocation, files: readonly TemplateFile[]): TemplateDescription | undefined;
  convert(name: string, files: readonly TemplateFile[]): TemplateProject;
}

export const MAX_TEMPLATE_FILES = 200;
/** Applies to a template and to its project. */
export const MAX_TEMPLATE_BYTES = 1024 * 1024;
const MAX_GENERATED_LENGTH = 1024;

export const templateError = (message: string, cause?: unknown): CoveyError =>
  new CoveyError('invalid', message, { cause });

export const quoteTemplateText = (text: string): string => JSON.stringify(text.slice(0, 100));

export const oversizedTemplateError = (): CoveyError =>
  templateError(
    `The template exceeds the limit of ${MAX_TEMPLATE_FILES} files or ${formatSize(MAX_TEMPLATE_BYTES)}.`,
  );

export const unknownGeneratorError = (text: string): CoveyError =>
  templateError(`The template uses the unknown generator ${quoteTemplateText(text)}.`);

/** @throws CoveyError `invalid` unless the text is a usable length */
export function parseGeneratedLength(text: string): number {
  const length = /^\d+$/.test(text) ? Number(text) : 0;
  if (length > 0 && length <= MAX_GENERATED_LENGTH) return length;
  throw templateError(
    `The length of a generated value must be from 1 to ${MAX_GENERATED_LENGTH}, not ${quoteTemplateText(text)}.`,
  );
}

/** Returns a file's text without a byte order mark, or undefined if the file is missing. */
export const textOfFile = (files: readonly TemplateFile[], path: string): string | undefined =>
  files
    .find((file) => file.path === path)
    ?.content.toString()
    .replace(/^\uFEFF/, '');

/** Returns the name of the file that compose would read. */
export const composeFileNameOf = (files: readonly TemplateFile[]): string =>
  COMPOSE_FILES.find((name) => files.some(({ path }) => path === name)) ?? 'compose.yaml';

/** @throws CoveyError `invalid` if the file is missing */
export function requiredText(files: readonly TemplateFile[], path: string): string {
  const text = textOfFile(files, path);
  if (text === undefined) throw templateError(`The template has no ${path}.`);
  return text;
}

/** @throws CoveyError `invalid` if the files exceed the limits, or could not be written to one directory */
export function assertProjectFiles(files: readonly TemplateFile[]): void {
  const bytes = files.reduce((sum, { content }) => sum + content.length, 0);
  if (files.length > MAX_TEMPLATE_FILES || bytes > MAX_TEMPLATE_BYTES) throw oversizedTemplateError();
  const isUnsafe = (segment: string) => /^(\.{0,2}|\.git)$|[\p{Cc}\\]|.{200}/iu.test(segment);
  for (const file of files) {
    const { path } = file;
    if (path.split('/').some(isUnsafe))
      throw templateError(`${quoteTemplateText(path)} is not a path inside the template's directory.`);
    if (files.some((other) => other !== file && `${other.path}/`.startsWith(`${path}/`)))
      throw templateError(`The template has several files or directories at ${quoteTemplateText(path)}.`);
  }
}
