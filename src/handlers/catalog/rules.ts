import { type AccessRules, byNameOrAll, noApps, READERS } from '../../access/rules.ts';

/** The fields of a template whose text comes from its catalog. */
const TEMPLATE_CONTENT = [
  'entry',
  'files',
  'generated',
  'inputs',
  'hostAccess',
  'fixedPasswords',
  'login',
  'change.patch',
  'change.newHostAccess',
  'unstoredFiles',
];

/** The handlers apply a tenant's limits, because only they have the templates. */
export const CATALOG_ACCESS_RULES: AccessRules = {
  Catalog: { does: 'list templates', staff: READERS, tenant: { ...noApps, publicFields: ['entries'] } },
  Template: {
    does: 'read templates',
    staff: READERS,
    tenant: { targetApps: byNameOrAll, publicFields: TEMPLATE_CONTENT },
  },
  TemplateLogos: { does: 'list templates', staff: READERS, tenant: { ...noApps, publicFields: ['url'] } },
};
