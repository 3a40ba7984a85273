import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { ClusterCallName } from '../../../../src/access/rules.ts';
import { ACCESS_RULES } from '../../../support/access-rules.ts';
import { clusterService, messagesOf, requestForApp } from '../../../support/messages.ts';
import {
  callAs,
  foreignApps,
  guardedCluster,
  hiddenFromTenant,
  ownApp,
  records,
} from '../../../support/tenants.ts';

const words = [ownApp, 'shopmaster11111_data', 'n1', 'alive', 'node.lost', 'container.died', 'watch.begun'];

/** Names and sentences, most of which the tenant must not see. */
const texts = fc.oneof(
  fc.constantFrom(...words, ...hiddenFromTenant),
  fc
    .tuple(fc.constantFrom(...words, ...hiddenFromTenant), fc.constantFrom(...hiddenFromTenant))
    .map(
      ([one, other]) =>
        `${one} on n1: ${other}_data, (${other}-web-1) and /deploy/${other}-id of "${other}".`,
    ),
);
const valuesFor = (field: string) =>
  field === 'app' || field === 'name' ? fc.constantFrom(ownApp, ...foreignApps) : texts;

const { repo_url: repo, branch } = records[ownApp];
const tenantMethods = clusterService.methodsArray.filter(
  ({ name }) => ACCESS_RULES[name as ClusterCallName].tenant,
);

/** The fields with a catalog's text, which is the same in every cluster (public-fields.test.ts). */
const CATALOG_CONTENT: Readonly<Record<string, readonly string[]>> = {
  Catalog: ['entries'],
  Template: [
    'entry',
    'files',
    'generated',
    'inputs',
    'hostAccess',
    'fixedPasswords',
    'login',
    'patch',
    'newHostAccess',
    'unstoredFiles',
  ],
  TemplateLogos: ['url'],
};

test.each(tenantMethods.map((method) => [method.name, method] as const))(
  "no response of %s to a tenant contains the name of another user's app",
  async (name, { resolvedRequestType, resolvedResponseType }) => {
    if (!resolvedRequestType || !resolvedResponseType) throw new Error(`${name} has no types`);
    const request = requestForApp(resolvedRequestType, { name: ownApp, repo, branch });
    const property = fc.property(messagesOf(resolvedResponseType, valuesFor), async (response) => {
      const isStream = clusterService.methods[name]?.responseStream === true;
      const peer = guardedCluster({ [name]: isStream ? [response] : response });
      const seen = JSON.stringify(await callAs('agency', peer, name, request), (field, value) =>
        CATALOG_CONTENT[name]?.includes(field) ? undefined : value,
      );
      expect(hiddenFromTenant.filter((secret) => seen.includes(secret))).toEqual([]);
    });
    await fc.assert(property, { seed: 20_260_301, numRuns: 60 });
  },
);
