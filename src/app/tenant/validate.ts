import { posix } from 'node:path';
import type { TenantLimits } from '../../access/people.ts';
import { isRepositoryAllowed } from '../../access/repositories.ts';
import type { ProjectModel } from '../compose/model.ts';
import { appModelOf } from '../model.ts';
import { type AppSettings, RELEASE_SETTINGS_FILE, releaseSettingsSchema } from '../settings/settings.ts';
import { dockerfileFault } from './build-rules.ts';
import { type CheckoutReader, scanComposeFiles } from './compose-files.ts';
import { checkTenantPolicy, dockerfilesOf, referencedHostPaths, tenantComposeKeys } from './policy.ts';
import type { PolicyViolation } from './violation.ts';

/** Read access to a tenant's repository, on whichever machine it is checked out. */
export interface TenantCheckout extends CheckoutReader {
  /** The file names that compose searches for. */
  starts: readonly string[];
  /** Returns the compose model, including the services of all profiles. */
  config(): Promise<ProjectModel>;
  /** Returns the given paths in the checkout that a symbolic link leads out of it. */
  leaving(paths: readonly string[]): Promise<ReadonlySet<string>>;
}

export interface TenantReleaseContext {
  limits: TenantLimits;
  project: string;
  /** The absolute path of the release directory. */
  releaseDir: string;
  driver: string;
  /** The container names of apps that do not belong to the tenant. */
  taken: readonly string[];
  /** The settings of a local directory. On a node, they are read from the release directory. */
  settings?: Pick<AppSettings, 'path' | 'files'> | undefined;
}

async function readStoredSettings(checkout: CheckoutReader): Promise<AppSettings | undefined> {
  const text = await checkout.read(RELEASE_SETTINGS_FILE);
  return text === undefined ? undefined : releaseSettingsSchema.parse(JSON.parse(text)).settings;
}

/**
 * Returns all violations of the tenant policy in a repository. Compose runs only if it would read
 * nothing outside the repository. Until that is fixed, the remaining violations are not reported.
 */
export async function validateTenantRelease(
  checkout: TenantCheckout,
  context: TenantReleaseContext,
): Promise<{ refusals: PolicyViolation[]; isRead: boolean }> {
  const refusals: PolicyViolation[] = [];
  const settings = context.settings ?? (await readStoredSettings(checkout));
  const directory = posix.join('.', settings?.path ?? '');
  for (const file of new Set(['service.json', posix.join(directory, 'service.json')])) {
    if (!(await checkout.leaves(file)) && (await checkout.read(file)) === undefined) continue;
    refusals.push({
      file,
      what: 'this file is not allowed for tenants, because Consul runs its checks from the node, which has more network access than your app',
      instead: 'Remove the file, and list URLs of your sites in `CONSUL_CHECK_URLS`.',
    });
  }
  const starts = settings?.files.length ? settings.files : checkout.starts;
  const read = await scanComposeFiles(checkout, { starts, directory, known: tenantComposeKeys });
  refusals.push(...read.refusals);
  if (read.refusals.length > 0) return { refusals, isRead: false };
  const config = await checkout.config();
  const leaving = await checkout.leaving(referencedHostPaths(config));
  const configViolations = checkTenantPolicy(
    config,
    { ...context, leaving, isAdapted: appModelOf({ settings }).adaptsProject },
    read.sources,
  );
  return {
    refusals: [
      ...refusals,
      ...configViolations,
      ...(await dockerfileViolations(checkout, config, context.releaseDir)),
    ],
    isRead: true,
  };
}

async function dockerfileViolations(
  checkout: TenantCheckout,
  config: ProjectModel,
  releaseDir: string,
): Promise<PolicyViolation[]> {
  const refusals: PolicyViolation[] = [];
  for (const path of dockerfilesOf(config)) {
    const file = posix.relative(releaseDir, path);
    if (file.startsWith('../') || (await checkout.leaves(file))) continue; // already reported
    const found = dockerfileFault((await checkout.read(file)) ?? '');
    if (found) refusals.push({ file, line: found.line, what: found.what, instead: found.instead });
  }
  return refusals;
}

/**
 * Returns the submodules that a deploy would not fetch. Relative URLs are skipped, because they
 * depend on the repository's URL.
 */
export function submoduleViolations(gitmodules: string, { repositories }: TenantLimits): PolicyViolation[] {
  return gitmodules.split('\n').flatMap((text, index) => {
    const url = /^url\s*=(.*)$/i.exec(text.trim())?.[1]?.replaceAll('"', '').trim();
    if (url === undefined || /^\.\.?\//.test(url) || isRepositoryAllowed(url, repositories)) return [];
    const instead = 'Commit the files to your repository, or ask a cluster admin to allow the URL.';
    return [
      {
        file: '.gitmodules',
        line: index + 1,
        what: `the submodule ${url} is not in your allowed repositories`,
        instead,
      },
    ];
  });
}
