import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { ConsulClient, ConsulErrorCause } from './client.ts';

/**
 * The key prefix under which an app's programs coordinate, for example to elect a database leader.
 */
const keyPrefixOf = (name: string): string => `service/${name}/`;

const policyListSchema = z.array(z.looseObject({ ID: z.string(), Name: z.string() }));
const createdPolicySchema = z.looseObject({ ID: z.string() });
const tokenListSchema = z.array(z.looseObject({ AccessorID: z.string() }));
const tokenSchema = z.looseObject({ SecretID: z.string() });

/**
 * Returns an ACL token that can write only the keys under `service/<name>/`. It can also create
 * sessions and read agent information. The token is created on first use, and later calls return
 * the same one. Returns undefined if ACLs are disabled.
 * Errors: `denied` if covey's own token may not create tokens, and those of the client.
 */
export async function ensurePrefixToken(
  consul: Pick<ConsulClient, 'getJson' | 'putJson'>,
  name: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const policyName = `covey-place-${name}`;
  try {
    const policies = policyListSchema.parse(await consul.getJson('/acl/policies', { signal }));
    const policy =
      policies.find((each) => each.Name === policyName) ??
      createdPolicySchema.parse(
        (await consul.putJson('/acl/policy', { Name: policyName, Rules: rulesOf(name) }, { signal })).body,
      );
    const query = { policy: policy.ID };
    const [existing] = tokenListSchema.parse(await consul.getJson('/acl/tokens', { query, signal }));
    if (existing)
      return tokenSchema.parse(await consul.getJson(`/acl/token/${existing.AccessorID}`, { signal }))
        .SecretID;
    const created = { AccessorID: randomUUID(), SecretID: randomUUID(), Policies: [{ ID: policy.ID }] };
    const description = {
      Description: `Created by covey for a program that stores its keys under ${keyPrefixOf(name)}`,
    };
    await consul.putJson('/acl/token', { ...created, ...description }, { signal });
    return created.SecretID;
  } catch (thrown) {
    const { code, message, cause } = asCoveyError(thrown);
    if (/ACL support disabled/i.test(String((cause as ConsulErrorCause | undefined)?.body))) return undefined;
    if (code !== 'denied') throw thrown;
    throw new CoveyError('denied', `Cannot create a Consul token: ${message}`, {
      cause,
      hint: 'Add the rule `acl = "write"` to the token of the peer. Alternatively, create a token with `consul acl token create` and store it with `covey secret set APP NAME`.',
    });
  }
}

const rulesOf = (name: string): string => `
key_prefix "${keyPrefixOf(name)}" { policy = "write" }
session_prefix "" { policy = "write" }
agent_prefix "" { policy = "read" }
`;
