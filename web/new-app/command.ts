/** Returns a flag with its value, or nothing if the value is empty. */
export const optionalFlag = (flag: string, value: string): string[] => (value ? [flag, value] : []);

/** Hides the password or token in a repository URL. */
export const withoutCredentials = (url: string): string =>
  url
    .replace(/^(https?:\/\/).*@/i, '$1***@')
    .replace(/^([\w+]+:\/\/[^/:@]+):.*@/, '$1:***@')
    .replace(/\?.*/, '?***');
