import { type Directive, type Word, withoutMatcher } from './ast.ts';
import type { Constants } from './constants.ts';
import { caddyfileError } from './lexer.ts';
import { served } from './places.ts';

/**
 * Caddy fills in `{$NAME}` before it reads the file, so it could also make another word of this
 * one.
 * @throws CoveyError `invalid` for a variable of the node's Caddy
 */
export function checkVariables({ text, position }: Word): void {
  if (!text.includes('{$')) return;
  const hint = "Use a literal value, or a Compose variable from the app's .env file.";
  throw caddyfileError(position, `"${text}" would expose an environment variable of the node's Caddy`, hint);
}

/** `vars [matcher] NAME VALUE` */
export function variable(line: Directive, constants: Constants): void {
  const [name, ...values] = withoutMatcher(line);
  if (name !== undefined) checkVariable(name, values, constants);
}

/** `NAME VALUE` in its block. */
export function variableOfBlock({ name, args }: Directive, constants: Constants): void {
  checkVariable(name, args, constants);
}

/** Some variables are Caddy's settings, and covey has some of its own. */
function checkVariable(name: Word, args: readonly Word[], constants: Constants): void {
  if (name.text === 'root') served({ name, args }, constants);
  if (/^(?!covey|fs$)(?:http\.[\w.-]+|[a-z][\w-]*)$/i.test(name.text)) return;
  const hint = 'Use letters, digits, "-" and "_". The name "fs" and the prefix "covey" are reserved.';
  throw caddyfileError(name.position, `"${name.text}" is not an allowed variable name`, hint);
}

/** A template of one's own for lists of files could read any file. */
export function noTemplate({ args }: Directive): void {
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

/** Ends of names, such as `.sha256`. */
export function suffixes({ args }: Directive): void {
  const odd = args.find(({ text }) => !/^\.?[\w.-]+$/.test(text) || text.includes('..'));
  if (odd)
    throw caddyfileError(
      odd.position,
      `"${odd.text}" is not a valid file extension`,
      'Use an extension such as `.sha256`.',
    );
}

/** Names of headers, as `FROM>TO` too. */
export function copied({ name, args }: Directive): void {
  const odd = [name, ...args].find(({ text }) => !/^[\w-]+(?:>[\w-]+)?$/.test(text));
  if (odd)
    throw caddyfileError(
      odd.position,
      `"${odd.text}" is not a valid header name`,
      'Use a name such as `Remote-User`.',
    );
}
