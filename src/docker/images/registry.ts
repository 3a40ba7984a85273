import { z } from 'zod';
import { type RunOptions, run } from '../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { type ComposeSettings, dockerEnvironment, loginOf } from '../compose/compose.ts';
import { parseModel } from '../compose/model.ts';
import type { CallOptions } from '../docker-call.ts';
import { hasManifest } from './registry-head.ts';

/** What registries give. Docker asks, by its settings and the tenant's login or the node's. */
export interface Registry {
  /** The digest of an image as its registry has it now. Errors: `failed`, `timeout`. */
  digest(image: string, tenant: string | undefined, options?: CallOptions): Promise<string>;
  /**
   * Whether a registry has the image `NAME@DIGEST` now. Returns false if it cannot be reached. This
   * does not count against a pull limit.
   */
  has(image: string, tenant: string | undefined, signal: AbortSignal): Promise<boolean>;
  /** Has Docker take it. Errors: `failed`, `timeout`. */
  pull(image: string, tenant: string | undefined, signal: AbortSignal): Promise<void>;
}

/** In milliseconds. One that is there says a digest within a second. */
const TIMES = { digest: 20_000, has: 60_000, pull: 6 * 3_600_000 };

const resolved = z.looseObject({
  services: z.object({ image: z.looseObject({ image: z.string().regex(/@sha256:[0-9a-f]{64}$/) }) }),
});

export function createRegistry(settings: ComposeSettings): Registry {
  const docker = (args: readonly string[], tenant: string | undefined, options: Omit<RunOptions, 'env'>) => {
    const env = { ...dockerEnvironment(settings), ...settings.env, ...loginOf(settings, tenant) };
    return run('docker', args, { label: `docker ${args[0]}`, ...options, env });
  };
  return {
    async digest(image, tenant, options) {
      const input = JSON.stringify({ services: { image: { image } } });
      const file = ['--project-name', 'covey', '--project-directory', '/', '--file', '-'];
      // Compose of Debian 13 resolves nothing where it interpolates too.
      const how = ['--resolve-image-digests', '--no-interpolate', '--format', 'json'];
      const about = { timeoutMs: TIMES.digest, ...options, input, label: `The registry query for ${image}` };
      try {
        const { stdout } = await docker(['compose', ...file, 'config', ...how], tenant, about);
        const found = resolved.safeParse(parseModel(stdout)).data?.services.image.image;
        if (found) return found.slice(found.lastIndexOf('@') + 1);
      } catch (thrown) {
        const { code, message } = asCoveyError(thrown);
        if (code !== 'failed') throw thrown;
        // What the registry or Docker says comes last.
        const why = message.split(/Error response from daemon: /).at(-1);
        throw new CoveyError(
          'failed',
          joinSentences([`Cannot resolve the digest of image ${image}: ${why}`]),
          { cause: thrown },
        );
      }
      throw new CoveyError('failed', `Docker returned no digest for image ${image}.`, {
        hint: 'Install Docker Compose 2.20 or later.',
      });
    },
    async has(image, tenant, signal) {
      try {
        const { DOCKER_CONFIG: config = settings.dockerConfig } = loginOf(settings, tenant);
        return await hasManifest(image, config, AbortSignal.any([signal, AbortSignal.timeout(TIMES.has)]));
      } catch {
        signal.throwIfAborted();
        return false; // whatever the reason: who relies on it could not either
      }
    },
    async pull(image, tenant, signal) {
      await docker(['pull', '--quiet', image], tenant, { signal, timeoutMs: TIMES.pull });
    },
  };
}
