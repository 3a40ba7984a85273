import { z } from 'zod';
import { runCommand } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { readJson } from '../../lib/json.ts';
import { type ComposeSettings, dockerEnvironment, tenantLoginEnv } from '../compose/compose.ts';

/** A manifest in an image index. `architecture` is undefined if it applies to every platform. */
export interface PlatformManifest {
  architecture: string | undefined;
  digest: string;
}

/**
 * Returns the Linux manifests that `REPOSITORY@DIGEST` consists of: those of an index, or the
 * manifest itself. Errors: `failed`, `timeout`.
 */
export type ReadManifests = (
  reference: string,
  tenant: string | undefined,
  signal: AbortSignal,
) => Promise<PlatformManifest[]>;

const TIMEOUT_MS = 20_000;

const platformSchema = z.object({ os: z.string(), architecture: z.string() });
const indexSchema = z.object({
  schemaVersion: z.literal(2),
  manifests: z.array(z.object({ digest: z.string(), platform: platformSchema.optional() })).optional(),
});

/** buildx fetches only the index. `docker manifest inspect` would also fetch every platform. */
export function createManifestReader(settings: ComposeSettings): ReadManifests {
  const { buildx = 'docker-buildx' } = settings;
  return async (reference, tenant, signal) => {
    const { stdout } = await runCommand(buildx, ['imagetools', 'inspect', '--raw', '--', reference], {
      env: { ...dockerEnvironment(settings), ...settings.env, ...tenantLoginEnv(settings, tenant) },
      signal,
      timeoutMs: TIMEOUT_MS,
    });
    const index = readJson(stdout, indexSchema);
    if (index === undefined)
      throw new CoveyError('failed', `The registry returned an unsupported manifest for ${reference}.`);
    if (index.manifests === undefined)
      return [{ architecture: undefined, digest: reference.slice(reference.indexOf('@') + 1) }];
    // Attestations have the platform unknown/unknown.
    return index.manifests
      .filter(({ platform }) => platform === undefined || platform.os === 'linux')
      .map(({ digest, platform }) => ({ architecture: platform?.architecture, digest }));
  };
}
