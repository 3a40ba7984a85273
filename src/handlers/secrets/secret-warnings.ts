import { GIT_SERVER_TOKEN_SECRET } from '../../app/follow.ts';
import type { Release } from '../../app/release.ts';
import { CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import { isVariableVersion } from './variable-versions.ts';
import type { SecretHolder } from './vault/cipher.ts';
import type { Vault } from './vault/vault.ts';

/**
 * Compares the app's stored secrets with those that the release requests. Returns a warning for the
 * secrets that no service receives, and one for each variable that no secret fills.
 */
export async function secretWarnings(
  vault: Pick<Vault, 'list'>,
  { host, variables = [] }: Pick<Release, 'host' | 'variables'>,
  holder: SecretHolder,
  signal: AbortSignal,
): Promise<Problem[]> {
  let stored: ReadonlyMap<string, unknown>;
  try {
    stored = await vault.list(holder, signal);
  } catch (thrown) {
    // An unreadable secret must not block an app that does not use it.
    if (!(thrown instanceof CoveyError) || signal.aborted) throw thrown;
    const message = joinSentences([`Cannot check which secrets the services receive: ${thrown.message}`]);
    return [createWarning('secrets-unreadable', { message })];
  }
  const files = host.external.filter(({ kind }) => kind === 'secret');
  const requested = new Set([GIT_SERVER_TOKEN_SECRET, ...[...files, ...variables].map(({ name }) => name)]);
  const unreceived = [...stored.keys()]
    .filter((name) => !requested.has(name) && !isVariableVersion(name))
    .sort();
  const unset = variables
    .filter(({ name }) => !stored.has(name))
    .map(({ name, services }) =>
      createWarning('secret-unset', {
        subject: name,
        message: `The variable ${name} of ${services.join(', ')} is not set: it has no value, and the app has no secret of that name.`,
        fix: `Set it with \`covey secret set ${holder.app} NAME\`.`,
      }),
    );
  if (unreceived.length === 0) return unset;
  const subject = `${unreceived.length === 1 ? 'secret' : 'secrets'} ${unreceived.join(', ')}`;
  return [
    createWarning('secret-not-received', {
      subject: unreceived.join(', '),
      message: `No service receives the ${subject}. Secrets do not fill \`\${NAME}\`, and .env takes precedence.`,
      fix: "Write `NAME:` without a value under `environment`, or list an external secret under the service's `secrets`.",
    }),
    ...unset,
  ];
}
