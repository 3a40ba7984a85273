import { findIdentity, namedAppSource } from '../../app/identity.ts';
import type { AppRecord } from '../../app/record.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import {
  appNotFoundError,
  assertRecordReadable,
  existingAppsOf,
  loadRecords,
} from '../../cluster/records.ts';
import { assertBranch, assertRepo } from '../../git/names.ts';
import { formatSize } from '../../lib/bytes.ts';
import { CoveyError } from '../../lib/errors.ts';
import { MAX_SECRET_BYTES, SECRET_NAME } from '../../lib/input-rules.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import type { CallContext, RpcHandlers } from '../../rpc/handler.ts';
import { isVariableVersion } from './variable-versions.ts';
import type { SecretHolder } from './vault/cipher.ts';
import type { Vault } from './vault/vault.ts';

export interface SecretHandlerDeps extends Pick<ClusterContext, 'kv' | 'logger'> {
  vault: Vault;
  /** Returns the Consul token for an app's key prefix, or undefined if Consul requires none. */
  openPlace(name: string, signal: AbortSignal): Promise<string | undefined>;
}

/**
 * Lists an app's stored secrets, and those that it needs but does not have. Never returns a value.
 */
export function secretsHandler(deps: SecretHandlerDeps): RpcHandlers['Cluster']['Secrets'] {
  return async (request, call) => {
    const { app, owner, record } = await resolveApp(deps, request, call);
    const stored = await deps.vault.list({ app, owner }, call.signal);
    const names = new Set([
      ...[...stored.keys()].filter((name) => !isVariableVersion(name)),
      ...(record?.secrets ?? []).map(({ name }) => name),
    ]);
    return {
      app,
      secrets: [...names].sort().map((name) => {
        const { changed = 0, by = '' } = stored.get(name) ?? {};
        return { name, changed, by, services: servicesUsing(record, name) };
      }),
    };
  };
}

export function setSecretHandler(deps: SecretHandlerDeps): RpcHandlers['Cluster']['SetSecret'] {
  return async (request, call) => {
    const { signal, caller } = call;
    const { name } = request;
    assertSecretName(name);
    const value = request.place === '' ? request.value : await createConsulToken(deps, request, call);
    if (value.length === 0)
      throw new CoveyError('invalid', `The value of the secret ${name} is empty.`, {
        hint: `Provide a value, or remove the secret with \`covey secret remove APP ${shellQuote(name)}\`.`,
      });
    if (value.length > MAX_SECRET_BYTES)
      throw new CoveyError(
        'invalid',
        `The value of the secret ${name} is larger than ${formatSize(MAX_SECRET_BYTES)}.`,
        {
          hint: 'Store larger data in a volume.',
        },
      );
    const { app, owner, record } = await resolveApp(deps, request, call);
    await deps.vault.set({ app, owner, name }, value, caller.name, signal);
    deps.logger.info({ app, by: caller.name }, `Set the secret ${name}`);
    const { repo_url: repo = '', branch = '' } = record ?? {};
    return { app, repo, branch, services: servicesUsing(record, name) };
  };
}

/** The value to store if Consul requires no token, because a secret cannot be empty. */
const NO_TOKEN = 'none';

async function createConsulToken(
  { openPlace }: SecretHandlerDeps,
  { place, value }: { place: string; value: Uint8Array },
  { signal, caller }: CallContext,
): Promise<Buffer> {
  if (caller.tenant)
    throw new CoveyError(
      'denied',
      'Tenants may not create Consul tokens, because such a token can read information about all nodes.',
      {
        hint: 'Ask an operator of the cluster to set this secret.',
      },
    );
  if (!/^[a-z0-9][a-z0-9_-]{0,63}$/.test(place) || value.length > 0)
    throw new CoveyError(
      'invalid',
      `Cannot create a Consul token for ${JSON.stringify(place.slice(0, 100))}: the name is not valid, or a value was also provided.`,
      {
        hint: 'Use at most 64 lower-case letters, digits, "_" and "-" with `--consul`, and do not provide a value.',
      },
    );
  return Buffer.from((await openPlace(place, signal)) ?? NO_TOKEN);
}

export function removeSecretHandler(deps: SecretHandlerDeps): RpcHandlers['Cluster']['RemoveSecret'] {
  return async (request, call) => {
    const { signal, caller } = call;
    const { name, force } = request;
    assertSecretName(name);
    const { app, owner, record } = await resolveApp(deps, request, call);
    const services = servicesUsing(record, name);
    if (services.length > 0 && !force)
      throw new CoveyError(
        'refused',
        `The running release of ${app} uses the secret ${name} in these services: ${services.join(', ')}.`,
        {
          hint: 'Deploy a release that does not use it. You can also remove it with `--force`, but these services then cannot start again.',
        },
      );
    if (!(await deps.vault.remove({ app, owner, name }, signal)))
      throw new CoveyError('not-found', `${app} has no secret ${name}.`, {
        hint: `Run \`covey secret list ${app}\` to list its secrets.`,
      });
    deps.logger.info({ app, by: caller.name }, `Removed the secret ${name}`);
    return { app };
  };
}

/** Re-encrypts all secrets with a new key. */
export function rotateSecretsHandler({
  vault,
  logger,
}: SecretHandlerDeps): RpcHandlers['Cluster']['RotateSecrets'] {
  return async (_, { signal, caller }) => {
    const result = await vault.rotate(signal);
    logger.info({ by: caller.name, ...result }, 'Re-encrypted all secrets with a new key');
    return result;
  };
}

function assertSecretName(name: string): void {
  if (SECRET_NAME.test(name)) return;
  throw new CoveyError('invalid', `${JSON.stringify(name.slice(0, 100))} is not a valid secret name.`, {
    hint: 'Use at most 64 letters, digits, ".", "_" and "-".',
  });
}

const servicesUsing = (record: AppRecord | undefined, name: string): string[] => [
  ...new Set(
    [...(record?.secrets ?? []), ...(record?.variables ?? [])]
      .filter((each) => each.name === name)
      .flatMap(({ services }) => services),
  ),
];

/**
 * Matches a full app name in the current format, which any app that is not deployed yet will have.
 */
const FULL_APP_NAME = /^[A-Za-z0-9._+-]+\.[0-9a-f]{5}$/;

/**
 * A bare name does not create a holder: it may be a typing error, or the short name of another app.
 * The address of an app that `covey up` will create is unambiguous.
 */
function unknownAppError(app: string): CoveyError {
  const error = appNotFoundError(app);
  if (!/^[a-z0-9][a-z0-9-]{0,39}$/.test(app)) return error;
  const { repo, branch } = namedAppSource(app);
  const beforeUp = `Before the app's first \`covey up\`, run the command in its directory, or write \`${repo} --branch ${branch}\` in place of its name.`;
  return new CoveyError(error.code, error.message, { hint: `${error.hint} ${beforeUp}` });
}

/**
 * Returns the requested app and its owner. An app that is not deployed yet has no record, and is
 * assumed to belong to the caller. Errors: `not-found`, `invalid`, `conflict`.
 */
async function resolveApp(
  { kv, vault }: SecretHandlerDeps,
  request: { app: string; repo: string; branch: string },
  { signal, caller }: CallContext,
): Promise<SecretHolder & { record: AppRecord | undefined }> {
  const { repo, branch } = request;
  const records = await loadRecords(kv, signal);
  if (repo !== '') {
    assertRepo(repo);
    assertBranch(branch);
  }
  const app = repo === '' ? request.app : findIdentity(repo, branch, existingAppsOf(records)).name;
  assertRecordReadable(records, app);
  const record = records.readable.find(({ name }) => name === app)?.record;
  const holder = { app, owner: record ? record.owner : caller.tenant?.name };
  if (record || repo !== '' || FULL_APP_NAME.test(app)) return { ...holder, record };
  // A destroyed app may still have secrets.
  if (!/^[^/]+$/.test(app) || (await vault.list(holder, signal)).size === 0) throw unknownAppError(app);
  return { ...holder, record };
}
