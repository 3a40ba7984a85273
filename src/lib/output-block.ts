// A message quotes a program's output as a block: lines that are indented by four spaces, below
// the sentence that they belong to. The block is plain text inside the message, so it survives
// gRPC, journals and the history.

const INDENT = '    ';

/** One or more indented lines, each with the line break before it. */
const BLOCK = /(?:\n {4}[^\n]*)+/g;

/** Matches a line of a block, or text in backticks. The group makes `split` return both. */
export const VERBATIM = /(^ {4}.*$|`[^`\n]+`)/m;

/** The number of characters of each block that `singleLine` keeps. */
export const SINGLE_LINE_OUTPUT = 500;

/** A block that is shorter than this is not worth keeping. */
const MIN_BLOCK_CHARACTERS = 20;

/** Stored messages of earlier versions have the output behind these phrases, up to the end of the message. */
const INLINE_OUTPUT =
  /((?:exited with|ended with exit status) \d+|was ended by [\w ]+): .*|(?:(?<=is unhealthy) \(.*)?\. Its last output:\n.*/s;

/** Appends a program's output as a block. `message` consists of complete sentences. */
export function withOutput(message: string, output: string): string {
  if (output.trim() === '') return `${message} There was no output.`;
  const lines = output
    .replace(/^\s*[\r\n]/, '')
    .trimEnd()
    .split(/\r*\n|\r/);
  return [message, ...lines.map((line) => `${INDENT}${line}`)].join('\n');
}

/** Returns the message without any program output. */
export function withoutOutput(message: string): string {
  return message.replace(BLOCK, '').replace(INLINE_OUTPUT, '$1.');
}

/** Returns the lines of all blocks in a message, without their indentation. */
export function outputLines(message: string): string[] {
  const lines = (message.match(BLOCK) ?? []).flatMap((block) => block.split('\n').slice(1));
  return lines.map((line) => line.slice(INDENT.length));
}

/**
 * Joins messages, and adds missing periods. The text after a message of several lines starts on a
 * new line, so that it never continues a block.
 */
export function joinSentences(messages: readonly string[]): string {
  return messages
    .map((message) => message.trimEnd())
    .filter((message) => message !== '')
    .map((message) => {
      if (message.includes('\n')) return `${message}\n`;
      return /[.!?]$/.test(message) ? `${message} ` : `${message}. `;
    })
    .join('')
    .trimEnd();
}

/**
 * Returns the message on one line, for tables and other places without room for a block. The end
 * of each block stays, in brackets, because it usually names the cause.
 */
export function singleLine(message: string, { maxLength = Number.POSITIVE_INFINITY } = {}): string {
  const inline = (block: string): string => {
    const lines = outputLines(block).map((line) => line.trim());
    const text = lines.filter((line) => line !== '').join(' | ');
    return ` [output: ${text.length > SINGLE_LINE_OUTPUT ? `…${text.slice(-SINGLE_LINE_OUTPUT)}` : text}]`;
  };
  return shortenOutput(message, maxLength - ' [output: ]'.length)
    .replace(BLOCK, inline)
    .replace(/[\r\n]\s*/g, ' ')
    .slice(0, maxLength);
}

/**
 * Cuts the start of each block until the message has at most `limit` characters. The sentences
 * stay, so the result is longer than `limit` if they alone are. It then has no blocks.
 */
export function shortenOutput(message: string, limit: number): string {
  if (message.length <= limit) return message;
  const blocks = message.match(BLOCK) ?? [];
  const share = Math.floor((limit - message.replace(BLOCK, '').length) / blocks.length);
  const start = `\n${INDENT}…`;
  return message.replace(BLOCK, (block) => {
    if (block.length <= share) return block;
    return share < MIN_BLOCK_CHARACTERS ? '' : `${start}${block.slice(start.length - share).trimStart()}`;
  });
}
