/** A container may change the owner of a release directory, and git rejects foreign owners. */
export const TRUST_ANY_OWNER = { 'safe.directory': '*' };

/** Returns the environment variables that pass these settings to git and its child processes. */
export function gitConfigEnv(config: Readonly<Record<string, string>>): Record<string, string> {
  const entries = Object.entries(config);
  return Object.fromEntries([
    ['GIT_CONFIG_COUNT', String(entries.length)],
    ...entries.flatMap(([key, value], index) => [
      [`GIT_CONFIG_KEY_${index}`, key],
      [`GIT_CONFIG_VALUE_${index}`, value],
    ]),
  ]);
}
