import { readdirSync, readFileSync } from 'node:fs';
import ts from 'typescript';
import { expect, test, vi } from 'vitest';
import { ENTRANCE_TEXTS } from '../../../src/lib/entrance-text.ts';
import {
  DURABLE_LIMITS_TEXT,
  FAILOVER_STOP_TEXT,
  FAILOVER_SUSPENSION_TEXTS,
} from '../../../src/lib/failover-texts.ts';
import { FRENCH } from '../../../web/french.ts';

const webDirectory = new URL('../../../web/', import.meta.url);
const files = readdirSync(webDirectory, { recursive: true, encoding: 'utf8' }).filter(
  (name) => /\.tsx?$/.test(name) && !name.startsWith('french'),
);

/**
 * The functions that translate their first argument, and `formatCount`, which translates a singular
 * and a plural.
 */
const TRANSLATING_FUNCTIONS = ['t', 'rich', 'formatCount'];
/** The attributes whose values users read. */
const VISIBLE_ATTRIBUTES = [
  'title',
  'placeholder',
  'aria-label',
  'aria-valuetext',
  'alt',
  'label',
  'description',
  'hint',
  'submitLabel',
  'detail',
];
/** The elements that are never translated: commands and keys. */
const UNTRANSLATED_TAGS = ['code', 'kbd'];
const hasWords = (text: string) => /\p{L}{2}/u.test(text) && text.trim() !== 'covey';

/**
 * Returns the texts that a file translates (`keys`) and those that it displays without translation
 * (`bare`).
 */
function textsOf(file: string): { keys: string[]; bare: string[] } {
  const source = readFileSync(new URL(file, webDirectory), 'utf8');
  const kind = file.endsWith('x') ? ts.ScriptKind.TSX : ts.ScriptKind.TS;
  const tree = ts.createSourceFile(file, source, ts.ScriptTarget.Latest, true, kind);
  const keys: string[] = [];
  const bare: string[] = [];
  const nameOf = (node: ts.Node) => node.getText(tree);

  /** Records the literal texts that an expression displays without translation. */
  const collectUntranslated = (node: ts.Expression): void => {
    if (ts.isStringLiteralLike(node) || ts.isTemplateExpression(node)) {
      const parts = ts.isTemplateExpression(node)
        ? [node.head.text, ...node.templateSpans.map(({ literal }) => literal.text)]
        : [node.text];
      if (parts.some(hasWords)) bare.push(`${file}: ${nameOf(node)}`);
    } else if (ts.isConditionalExpression(node)) {
      collectUntranslated(node.whenTrue);
      collectUntranslated(node.whenFalse);
    } else if (ts.isParenthesizedExpression(node)) collectUntranslated(node.expression);
    else if (ts.isBinaryExpression(node)) {
      const { kind: operator } = node.operatorToken;
      if (operator === ts.SyntaxKind.AmpersandAmpersandToken) collectUntranslated(node.right);
      if (operator === ts.SyntaxKind.BarBarToken || operator === ts.SyntaxKind.QuestionQuestionToken) {
        collectUntranslated(node.left);
        collectUntranslated(node.right);
      }
    }
  };

  const visit = (node: ts.Node): void => {
    if (ts.isJsxElement(node) && UNTRANSLATED_TAGS.includes(nameOf(node.openingElement.tagName))) return;
    if (ts.isJsxText(node) && hasWords(node.text)) bare.push(`${file}: ${node.text.trim()}`);
    if (ts.isJsxExpression(node) && node.expression && !ts.isJsxAttribute(node.parent))
      collectUntranslated(node.expression);
    if (ts.isJsxAttribute(node) && VISIBLE_ATTRIBUTES.includes(nameOf(node.name)) && node.initializer) {
      const { initializer } = node;
      if (ts.isStringLiteral(initializer)) collectUntranslated(initializer);
      else if (ts.isJsxExpression(initializer) && initializer.expression)
        collectUntranslated(initializer.expression);
    }
    if (ts.isCallExpression(node) && TRANSLATING_FUNCTIONS.includes(nameOf(node.expression))) {
      const [first, second, third] = node.arguments;
      if (nameOf(node.expression) === 'formatCount') {
        const one = second && ts.isStringLiteralLike(second) ? second.text : undefined;
        const more = third && ts.isStringLiteralLike(third) ? third.text : `${one}s`;
        if (one !== undefined) keys.push(one, more);
        else bare.push(`${file}: ${nameOf(node)} has no text of its own`);
      } else if (first && ts.isStringLiteralLike(first)) keys.push(first.text);
      else bare.push(`${file}: ${nameOf(node)} has no text of its own`);
    }
    ts.forEachChild(node, visit);
  };
  visit(tree);
  return { keys, bare };
}

const found = files.map(textsOf);
/** The texts that the web UI imports from `src`, and translates with `translateTerm` or `translateImported`. */
const importedKeys = [
  ...Object.values(ENTRANCE_TEXTS),
  ...Object.values(FAILOVER_SUSPENSION_TEXTS),
  FAILOVER_STOP_TEXT,
  DURABLE_LIMITS_TEXT,
];
const usedKeys = new Set([...found.flatMap(({ keys }) => keys), ...importedKeys]);

test('every text of the web UI has a French translation', () => {
  expect([...usedKeys].filter((text) => !Object.hasOwn(FRENCH, text))).toEqual([]);
});

test('every displayed text is wrapped in t(…)', () => {
  expect(found.flatMap(({ bare }) => bare)).toEqual([]);
});

test('the dictionary has no unused entries, apart from single words that peers send', () => {
  expect(Object.keys(FRENCH).filter((text) => !usedKeys.has(text) && !/^[a-z]+$/.test(text))).toEqual([]);
});

test('each translation has as many placeholders as its English text', () => {
  const countPlaceholders = (text: string) => text.match(/\{\d?\}/g)?.length ?? 0;
  expect(
    Object.entries(FRENCH).filter(
      ([english, french]) => countPlaceholders(english) !== countPlaceholders(french),
    ),
  ).toEqual([]);
});

test('uses French texts, dates and numbers if the browser prefers French to English', async () => {
  vi.stubGlobal('navigator', { languages: ['de', 'fr-CA', 'en'] });
  vi.resetModules();
  const { t, translateTerm } = await import('../../../web/i18n.ts');
  const { formatCount, formatDateTime, formatSize } = await import('../../../web/format.ts');
  vi.unstubAllGlobals();
  expect(t('Nodes')).toBe('Nœuds');
  expect(t('{} on {}', translateTerm('move'), 'node1')).toBe('déplacement sur node1');
  expect([formatCount(0, 'app'), formatCount(1, 'day'), formatCount(2, 'day')]).toEqual([
    '0 application',
    '1 jour',
    '2 jours',
  ]);
  expect(formatSize(1536)).toBe('1,5 Kio');
  expect(formatDateTime(Date.UTC(2026, 7, 1, 12))).toContain('août');
  expect(translateTerm('what nobody knows')).toBe('what nobody knows');
});
