import fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Call, RULES } from '../../../../src/access/rules.ts';
import { clusterService, messagesOf, requestAbout } from '../../../support/messages.ts';
import { callBy, foreign, guarded, own, records, secrets } from '../../../support/tenants.ts';

const words = [own, 'shopmaster11111_data', 'n1', 'alive', 'node.lost', 'container.died', 'watch.begun'];

/** Names and sentences, most of which the tenant must not see. */
const texts = fc.oneof(
  fc.constantFrom(...words, ...secrets),
  fc
    .tuple(fc.constantFrom(...words, ...secrets), fc.constantFrom(...secrets))
    .map(
      ([one, other]) =>
        `${one} on n1: ${other}_data, (${other}-web-1) and /deploy/${other}-id of "${other}".`,
    ),
);
const valuesFor = (field: string) =>
  field === 'app' || field === 'name' ? fc.constantFrom(own, ...foreign) : texts;

const { repo_url: repo, branch } = records[own];
const tenantMethods = clusterService.methodsArray.filter(({ name }) => RULES[name as Call].tenant);

test.each(tenantMethods.map((method) => [method.name, method] as const))(
  "no response of %s to a tenant contains the name of another user's app",
  async (name, { resolvedRequestType, resolvedResponseType }) => {
    if (!resolvedRequestType || !resolvedResponseType) throw new Error(`${name} has no types`);
    const request = requestAbout(resolvedRequestType, { name: own, repo, branch });
    const property = fc.asyncProperty(messagesOf(resolvedResponseType, valuesFor), async (response) => {
      const isStream = clusterService.methods[name]?.responseStream === true;
      const peer = guarded({ [name]: isStream ? [response] : response });
      const seen = JSON.stringify(await callBy('agency', peer, name, request));
      expect(secrets.filter((secret) => seen.includes(secret))).toEqual([]);
    });
    await fc.assert(property, { seed: 20_260_301, numRuns: 60 });
  },
);
