import { z } from 'zod';
import { type CommandOptions, runCommand } from '../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import {
  type ComposeSettings,
  dockerEnvironment,
  loginDirectoryOf,
  tenantLoginEnv,
} from '../compose/compose.ts';
import { parseConfigOutput } from '../compose/model.ts';
import type { DockerCallOptions } from '../docker-call.ts';
import { hasManifest } from './registry-api/has-manifest.ts';

/** Queries image registries, with Docker's settings and the tenant's or the node's login. */
export interface ImageRegistry {
  /** Returns the current digest of an image in its registry. Errors: `failed`, `timeout`. */
  digest(image: string, tenant: string | undefined, options?: DockerCallOptions): Promise<string>;
  /**
   * Whether a registry has the image `NAME@DIGEST` now. Returns false if it cannot be reached. This
   * does not count against a pull limit.
   */
  has(image: string, tenant: string | undefined, signal: AbortSignal): Promise<boolean>;
  /** Pulls an image. Errors: `failed`, `timeout`. */
  pull(image: string, tenant: string | undefined, signal: AbortSignal): Promise<void>;
}

/** A reachable registry returns a digest within a second. */
const TIMEOUTS_MS = { digest: 20_000, has: 60_000, pull: 6 * 3_600_000 };

const resolvedSchema = z.looseObject({
  services: z.object({ image: z.looseObject({ image: z.string().regex(/@sha256:[0-9a-f]{64}$/) }) }),
});

export function createRegistry(settings: ComposeSettings): ImageRegistry {
  const docker = (
    args: readonly string[],
    tenant: string | undefined,
    options: Omit<CommandOptions, 'env'>,
  ) => {
    const env = { ...dockerEnvironment(settings), ...settings.env, ...tenantLoginEnv(settings, tenant) };
    return runCommand('docker', args, { label: `docker ${args[0]}`, ...options, env });
  };
  return {
    async digest(image, tenant, options) {
      const input = JSON.stringify({ services: { image: { image } } });
      const file = ['--project-name', 'covey', '--project-directory', '/', '--file', '-'];
      // The compose of Debian 13 does not resolve digests if it also interpolates.
      const flags = ['--resolve-image-digests', '--no-interpolate', '--format', 'json'];
      const runOptions = {
        timeoutMs: TIMEOUTS_MS.digest,
        ...options,
        input,
        label: `The registry query for ${image}`,
      };
      try {
        const { stdout } = await docker(['compose', ...file, 'config', ...flags], tenant, runOptions);
        const reference = resolvedSchema.safeParse(parseConfigOutput(stdout)).data?.services.image.image;
        if (reference) return reference.slice(reference.lastIndexOf('@') + 1);
      } catch (thrown) {
        const { code, message } = asCoveyError(thrown);
        if (code !== 'failed') throw thrown;
        // The error from the registry or from Docker is at the end of the message.
        const reason = message.split(/Error response from daemon: /).at(-1);
        throw new CoveyError(
          'failed',
          joinSentences([`Cannot resolve the digest of image ${image}: ${reason}`]),
          { cause: thrown },
        );
      }
      throw new CoveyError('failed', `Docker returned no digest for image ${image}.`, {
        hint: 'Install Docker Compose 2.20 or later.',
      });
    },
    async has(image, tenant, signal) {
      try {
        return await hasManifest(
          image,
          { tenant, dockerConfig: loginDirectoryOf(settings, tenant) },
          AbortSignal.any([signal, AbortSignal.timeout(TIMEOUTS_MS.has)]),
        );
      } catch {
        signal.throwIfAborted();
        return false; // Whatever the cause, a pull that relied on the registry would fail too.
      }
    },
    async pull(image, tenant, signal) {
      await docker(['pull', '--quiet', image], tenant, { signal, timeoutMs: TIMEOUTS_MS.pull });
    },
  };
}
