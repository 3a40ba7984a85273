import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { ConsulClient, ConsulFault } from './client.ts';

/** Where Consul keeps what programs of apps agree on, such as which member of a database leads. */
const placeOf = (name: string): string => `service/${name}/`;

const listed = z.array(z.looseObject({ ID: z.string(), Name: z.string() }));
const madePolicy = z.looseObject({ ID: z.string() });
const tokens = z.array(z.looseObject({ AccessorID: z.string() }));
const token = z.looseObject({ SecretID: z.string() });

/**
 * Opens a place in Consul to a program: the same token each time, which writes nowhere else. It can
 * have sessions, and ask the node's agent who that is. Undefined: Consul asks for no token.
 * Errors: `denied` where covey itself may not make tokens; those of the client.
 */
export async function openPlace(
  consul: Pick<ConsulClient, 'getJson' | 'putJson'>,
  name: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const policyName = `covey-place-${name}`;
  try {
    const policies = listed.parse(await consul.getJson('/acl/policies', { signal }));
    const policy =
      policies.find((each) => each.Name === policyName) ??
      madePolicy.parse(
        (await consul.putJson('/acl/policy', { Name: policyName, Rules: rulesOf(name) }, { signal })).body,
      );
    const query = { policy: policy.ID };
    const [known] = tokens.parse(await consul.getJson('/acl/tokens', { query, signal }));
    if (known)
      return token.parse(await consul.getJson(`/acl/token/${known.AccessorID}`, { signal })).SecretID;
    const made = { AccessorID: randomUUID(), SecretID: randomUUID(), Policies: [{ ID: policy.ID }] };
    const about = {
      Description: `Created by covey for a program that stores its keys under ${placeOf(name)}`,
    };
    await consul.putJson('/acl/token', { ...made, ...about }, { signal });
    return made.SecretID;
  } catch (thrown) {
    const { code, message, cause } = asCoveyError(thrown);
    if (/ACL support disabled/i.test(String((cause as ConsulFault | undefined)?.body))) return undefined;
    if (code !== 'denied') throw thrown;
    throw new CoveyError('denied', `Cannot create a Consul token: ${message}`, {
      cause,
      hint: 'Add the rule `acl = "write"` to the token of the peer. Alternatively, create a token with `consul acl token create` and store it with `covey secret set`.',
    });
  }
}

const rulesOf = (name: string): string => `
key_prefix "${placeOf(name)}" { policy = "write" }
session_prefix "" { policy = "write" }
agent_prefix "" { policy = "read" }
`;
