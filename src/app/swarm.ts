import { z } from 'zod';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { validateSwarmHaproxy } from '../render/haproxy/checks.ts';
import { hostsOfDomains } from '../render/haproxy/domains.ts';
import type { HaproxyDefinition } from '../render/haproxy/sections.ts';
import { SWARM_PREFIX } from './keys.ts';

export interface SwarmKey {
  /** The part of the key after `swarm/`. */
  key: string;
  /** Hosts whose traffic goes to `swarm_reverse`. */
  domains: string[];
  haproxy: HaproxyDefinition;
}

const schema = z.object({
  domains: z
    .array(z.string())
    .nullish()
    .transform((value) => value ?? []),
  haproxy: z.unknown().optional(),
});

/** Returns the name of a swarm key, or undefined for a directory key that Consul's UI creates. */
export function swarmKeyOf(path: string): string | undefined {
  const key = path.slice(SWARM_PREFIX.length);
  return key === '' || key.endsWith('/') ? undefined : key;
}

/**
 * Parses the value of `swarm/<key>`. Unknown fields are ignored.
 * @throws CoveyError `invalid`
 */
export function parseSwarm(key: string, value: string): SwarmKey {
  const name = `${SWARM_PREFIX}${key}`;
  const hint = `Correct the key ${name} in Consul.`;
  let json: unknown;
  try {
    json = JSON.parse(value);
  } catch (cause) {
    throw new CoveyError(
      'invalid',
      `The Consul key ${name} is not valid JSON: ${(cause as Error).message}.`,
      {
        cause,
        hint,
      },
    );
  }
  const parsed = schema.safeParse(json);
  if (!parsed.success) {
    const problems = parsed.error.issues.map(
      ({ path, message }) => `${path.join('.') || 'value'}: ${message}`,
    );
    throw new CoveyError('invalid', `The Consul key ${name} is invalid: ${problems.join('; ')}.`, { hint });
  }
  const { domains } = parsed.data;
  hostsOfDomains(name, domains);
  try {
    return { key, domains, haproxy: validateSwarmHaproxy(parsed.data.haproxy) };
  } catch (thrown) {
    const error = asCoveyError(thrown);
    throw new CoveyError(error.code, `${name}: ${error.message}`, { cause: thrown, hint });
  }
}
