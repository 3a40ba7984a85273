/**
 * Returns a Markdown table. The columns are not padded, because the spaces would make up a third of
 * the long pages.
 */
export function markdownTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |\n`;
  return [head, head.map(() => '---'), ...rows].map(line).join('');
}

/** Escapes the characters that Markdown would read as a tag, as emphasis or as a cell separator. */
export const escapeMarkdown = (text: string): string => text.replace(/[<*_|]/g, '\\$&');

/** Formats text as inline code, with double backticks if it contains a backtick. */
export const code = (text: string): string => (text.includes('`') ? `\`\`${text}\`\`` : `\`${text}\``);
