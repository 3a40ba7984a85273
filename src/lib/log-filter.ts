/** Lets a recurring task log a problem once, and again only if its text changes. */
export interface LogFilter {
  /** Records the text, and returns whether it differs from the previous one for this key. */
  isNew(text: string, key?: string): boolean;
  /** Forgets the text after the problem is resolved. Returns whether there was one. */
  clear(key?: string): boolean;
}

export function createLogFilter(): LogFilter {
  const previous = new Map<string, string>();
  return {
    isNew: (text, key = '') => {
      const isNew = previous.get(key) !== text;
      previous.set(key, text);
      return isNew;
    },
    clear: (key = '') => previous.delete(key),
  };
}
