/** A word with the spaces before it. Text in backticks is one word, because a line break would end a pasted command. */
const WORD = / *(?:`[^`]*`|[^ ])+/g;

/** Everything before the last column of a table's row. */
const LEADING_COLUMNS = /^[^`]*[^`\s] {2,}(?=\S)/;

/** Breaks the lines of a text between words. A word that exceeds the width stays complete. */
export const wrapText = (text: string, width: number): string =>
  text
    .split('\n')
    .flatMap((line) => (line.length > width ? wrapLine(line, width) : line))
    .join('\n');

function wrapLine(line: string, width: number): string[] {
  const lastColumn = LEADING_COLUMNS.exec(line)?.[0].length ?? width;
  const indent = ' '.repeat(lastColumn <= width / 2 ? lastColumn : line.search(/\S|$/) + 2);
  const lines: string[] = [];
  let current = '';
  for (const word of line.match(WORD) ?? []) {
    if (current === '' || current.length + word.length <= width) current += word;
    else {
      lines.push(current);
      current = indent + word.trimStart();
    }
  }
  return [...lines, current];
}
