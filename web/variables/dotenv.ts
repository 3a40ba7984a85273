import { MAX_ENV_FILE_BYTES } from '../../src/lib/input-rules.ts';
import { formatSize } from '../format.ts';
import { t } from '../i18n.ts';
import type { VariableEdit } from './edits.ts';
import { mergeEdits, valueSizeError, variableNameError } from './edits.ts';

const BLANK_OR_COMMENT = /^[ \t]*(#.*)?\n/;
const NAME = /^[ \t]*(?:export[ \t]+)?([^\s=]+)[ \t]*=[ \t]*/;
const QUOTED_VALUE = /^(['"])((?:\\[\s\S]|(?!\1)[^\\])*)\1[ \t]*(?:#.*)?\n/;
const PLAIN_VALUE = /^()(?!['"])(.*)\n/;
const ESCAPES: Readonly<Record<string, string>> = {
  '\\n': '\n',
  '\\r': '\r',
  '\\t': '\t',
  '\\"': '"',
  '\\\\': '\\',
  '\\$': '$',
  $$: '$',
};

/**
 * Parses the text of a `.env` file. The CLI and peers let compose do this, which a browser cannot.
 * An error names the line, but never quotes it.
 */
export function parseDotenv(input: string): { edits: VariableEdit[]; error?: string } {
  if (new Blob([input]).size > MAX_ENV_FILE_BYTES)
    return { edits: [], error: t('The file is larger than {}.', formatSize(MAX_ENV_FILE_BYTES)) };
  const text = `${input.replace(/^\uFEFF/, '').replace(/\r\n?/g, '\n')}\n`;
  const edits: VariableEdit[] = [];
  for (let offset = 0; offset < text.length;) {
    const { length = 0, edit, error } = readEntry(text.slice(offset));
    if (error) return { edits: [], error: t('Line {}: {}', text.slice(0, offset).split('\n').length, error) };
    if (edit) edits.push(edit);
    offset += length;
  }
  return { edits: mergeEdits([], edits) };
}

function readEntry(text: string): { length?: number; edit?: VariableEdit; error?: string | undefined } {
  const [skipped] = BLANK_OR_COMMENT.exec(text) ?? [];
  if (skipped) return { length: skipped.length };
  const [head = '', name] = NAME.exec(text) ?? [];
  const rest = text.slice(head.length);
  const [tail, quote = '', written = ''] = QUOTED_VALUE.exec(rest) ?? PLAIN_VALUE.exec(rest) ?? [];
  if (!name || !tail) return { error: t('Write NAME=VALUE, and close all quotes.') };
  const value = unquote(quote, written);
  if (value === undefined)
    return {
      error: t(
        'References to other variables are not supported. For a literal $, put the value in single quotes.',
      ),
    };
  const error = variableNameError(name) ?? valueSizeError(value);
  return { length: head.length + tail.length, edit: { name, action: 'set', value }, error };
}

/** Returns the value that compose would read, or undefined if it depends on another variable. */
function unquote(quote: string, written: string): string | undefined {
  if (quote === "'") return written.replaceAll("\\'", "'");
  const text = quote ? written : written.replace(/ #.*/, '').trimEnd();
  const escapes = quote ? /\\.|\$\$/g : /\$\$/g;
  if (/\$[{A-Za-z_]/.test(text.replace(escapes, ' '))) return undefined;
  return text.replace(escapes, (sequence) => ESCAPES[sequence] ?? sequence);
}
