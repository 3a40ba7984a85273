/**
 * Returns a Markdown table. The first column is aligned left for text, and the others right for
 * numbers.
 */
export function markdown(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const align = head.map((_, index) => (index === 0 ? '---' : '---:'));
  return [head, align, ...rows].map((row) => `| ${row.join(' | ')} |`).join('\n');
}
