// The private keys that were passed with `--identity`. Only their paths are saved.
import { access, constants, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { selectedClusterName } from '../clusters.ts';
import { localState } from './local-state.ts';

const identitiesOf = (cluster: string) => localState(cluster, 'identities.json', z.array(z.string()));

/** Returns the key from the command line, followed by the cluster's saved keys. Errors: `invalid`. */
export async function listIdentities(options: { identity?: string; cluster?: string }): Promise<string[]> {
  const cluster = await selectedClusterName(options.cluster);
  const saved = cluster === undefined ? [] : ((await identitiesOf(cluster).read()) ?? []);
  if (options.identity === undefined) return saved;
  await assertUsableKey(resolve(options.identity));
  return [...new Set([resolve(options.identity), ...saved])];
}

export async function saveIdentity(cluster: string, identity: string): Promise<void> {
  const file = identitiesOf(cluster);
  await file.write([...new Set([resolve(identity), ...((await file.read()) ?? [])])]);
}

async function assertUsableKey(path: string): Promise<void> {
  const invalid = (reason: string, hint: string) =>
    new CoveyError('invalid', `Cannot use ${JSON.stringify(path)} as an SSH key: ${reason}.`, { hint });
  if (/["\\\p{Cc}]|\$\{/u.test(path))
    throw invalid('ssh would interpret characters in its path', 'Move the file to a simpler path.');
  const stats = await access(path, constants.R_OK).then(
    () => stat(path),
    () => undefined, // the error below covers every cause
  );
  if (!stats?.isFile())
    throw invalid('it is not a readable file', 'Set `--identity` to the file of a private key.');
}
