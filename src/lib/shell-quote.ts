/** Quotes one word for a shell, for a command that a user pastes or that ssh sends. */
export const shellQuote = (word: string): string =>
  /^[\w./:=@,+-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
