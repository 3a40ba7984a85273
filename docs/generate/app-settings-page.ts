import { SETTING_ROWS } from '../../src/app/description/table.ts';
import { code, escapeMarkdown, markdownTable } from './markdown.ts';

export const APP_SETTINGS_PAGE = 'docs/reference/app-settings.md';

const START = '<!-- generated: npm run docs -->\n';
const END = '<!-- end of the generated part -->\n';

/** Returns the page with a current table of settings between its markers. */
export function withAppSettingsTable(page: string): string {
  const rows = SETTING_ROWS.map(({ key, help, example, guide, flag, lifetime, compose, isCopied }) => [
    `[${code(key)}](../guides/${guide}.md)`,
    `${escapeMarkdown(help)} Example: ${code(example)}`,
    flag ? code(/--[\w-]+/.exec(flag[0])?.[0] ?? '') : '',
    compose?.replace('-', ' ') ?? 'no',
    lifetime === 'release' ? 'release' : isCopied ? 'app, copied' : 'app',
  ]);
  const table = markdownTable(['Key', 'Value', 'Flag', 'In `x-covey`', 'Belongs to'], rows);
  return `${page.slice(0, page.indexOf(START))}${START}\n${table}\n${page.slice(page.indexOf(END))}`;
}
