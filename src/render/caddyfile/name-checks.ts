import { type Directive, type Word, withoutMatcher } from './ast.ts';
import { caddyfileError } from './lexer.ts';
import { checkSiteRoot } from './target-checks.ts';
import type { CaddyValidationContext } from './validation-context.ts';

/**
 * Rejects `{$NAME}`. Caddy expands it before parsing, so it could also turn the word into another
 * one.
 * @throws CoveyError `invalid` for an environment variable of the node's Caddy
 */
export function checkNoEnvPlaceholder({ text, position }: Word): void {
  if (!text.includes('{$')) return;
  const hint = "Use a literal value, or a Compose variable from the app's .env file.";
  throw caddyfileError(position, `"${text}" would expose an environment variable of the node's Caddy`, hint);
}

/** Checks `vars [matcher] NAME VALUE`. */
export function checkVarsDirective(line: Directive, context: CaddyValidationContext): void {
  const [name, ...values] = withoutMatcher(line);
  if (name !== undefined) checkVariable(name, values, context);
}

/** Checks a line `NAME VALUE` in a `vars` block. */
export function checkVarsLine({ name, args }: Directive, context: CaddyValidationContext): void {
  checkVariable(name, args, context);
}

/** Checks one assignment. Some variables are Caddy settings, and covey uses some of its own. */
function checkVariable(name: Word, args: readonly Word[], context: CaddyValidationContext): void {
  if (name.text === 'root') checkSiteRoot({ name, args }, context);
  if (/^(?!covey|fs$)(?:http\.[\w.-]+|[a-z][\w-]*)$/i.test(name.text)) return;
  const hint = 'Use letters, digits, "-" and "_". The name "fs" and the prefix "covey" are reserved.';
  throw caddyfileError(name.position, `"${name.text}" is not an allowed variable name`, hint);
}

/** Rejects a custom template for directory listings, because it could read any file. */
export function checkNoBrowseTemplate({ args }: Directive): void {
  const [template] = args;
  if (template === undefined) return;
  const hint =
    'Remove the template to use the built-in listing page, or serve the listing from a container of the app.';
  throw caddyfileError(
    template.position,
    `the template "${template.text}" could read files on the node`,
    hint,
  );
}

/** Checks file extensions, such as `.sha256`. */
export function checkFileExtensions({ args }: Directive): void {
  const invalid = args.find(({ text }) => !/^\.?[\w.-]+$/.test(text) || text.includes('..'));
  if (invalid)
    throw caddyfileError(
      invalid.position,
      `"${invalid.text}" is not a valid file extension`,
      'Use an extension such as `.sha256`.',
    );
}

/** Checks the header names of `copy_headers`, including the form `FROM>TO`. */
export function checkCopiedHeaders({ name, args }: Directive): void {
  const invalid = [name, ...args].find(({ text }) => !/^[\w-]+(?:>[\w-]+)?$/.test(text));
  if (invalid)
    throw caddyfileError(
      invalid.position,
      `"${invalid.text}" is not a valid header name`,
      'Use a name such as `Remote-User`.',
    );
}
