import type { Tenant } from '../../access/people.ts';
import { fitsTenant } from '../../app/catalog/review/tenant-rules.ts';
import { DEFAULT_CATALOGS } from '../../config/cluster-keys.ts';
import { searchCatalog, templateIdOf } from '../../lib/catalog.ts';
import { CoveyError } from '../../lib/errors.ts';
import { TEMPLATE_NAME } from '../../lib/input-rules.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { ListedTemplate } from './catalog-commit.ts';
import type { LoadedCatalog } from './catalogs.ts';

/** Parses `[CATALOG/]NAME`. Errors: `invalid`. */
export function parseTemplateId(text: string): { catalog: string | undefined; name: string } {
  const parts = text.split('/');
  const [name = '', catalog] = parts.toReversed();
  if (parts.length <= 2 && parts.every((part) => TEMPLATE_NAME.test(part))) return { catalog, name };
  throw new CoveyError('invalid', `${JSON.stringify(text.slice(0, 200))} is not a valid template name.`, {
    hint: 'Use NAME or CATALOG/NAME, as `covey catalog search` lists it.',
  });
}

/** Returns a catalog's templates. A tenant gets only those that they could deploy. */
export function visibleTemplates(
  { templates }: LoadedCatalog,
  tenant: Tenant | undefined,
): readonly ListedTemplate[] {
  if (tenant === undefined) return templates;
  // A template is deployed as an upload, whose address is `covey:APP`.
  const mayUpload = tenant.limits.repositories.some((pattern) => /^(covey:|\*)/.test(pattern));
  return mayUpload ? templates.filter(({ tenantNeeds }) => fitsTenant(tenantNeeds, tenant)) : [];
}

/**
 * Finds a template in the catalogs that may have it.
 * Errors: `not-found`, `unavailable`, and `invalid` if the name is ambiguous or the template is malformed.
 */
export function findTemplate(
  catalogs: readonly LoadedCatalog[],
  { catalog: catalogName, name }: ReturnType<typeof parseTemplateId>,
  tenant: Tenant | undefined,
): { catalog: LoadedCatalog; template: ListedTemplate } {
  if (catalogs.length === 0) throw noCatalogError(catalogName);
  const all = catalogs.flatMap((catalog) =>
    visibleTemplates(catalog, tenant).map((template) => ({
      ...template,
      catalog: catalog.name,
      source: catalog,
    })),
  );
  const [found, ...others] = all.filter((each) => each.name.toLowerCase() === name.toLowerCase());
  const unread = catalogs.filter(({ commit }) => commit === '');
  // A public template must not be installed in place of a private one with the same name.
  const blocking = unread.filter((each) => !found || DEFAULT_CATALOGS[`catalog.${each.name}`] !== each.url);
  if (blocking.length > 0) throw unreadCatalogError(blocking, found && templateIdOf(found));
  if (found === undefined) {
    const similar = searchCatalog(all, name).slice(0, 5).map(templateIdOf);
    const subject = catalogName === undefined ? 'No catalog has a' : `The catalog ${catalogName} has no`;
    throw new CoveyError(
      'not-found',
      `${subject} template ${name}${tenant ? ' that your limits allow' : ''}.`,
      {
        hint:
          similar.length > 0
            ? `Similar templates: ${similar.join(', ')}.`
            : 'Run `covey catalog search` to list the templates.',
      },
    );
  }
  if (others.length > 0)
    throw new CoveyError('invalid', `Several catalogs have a template ${name}.`, {
      reason: 'template-ambiguous',
      hint: `Choose one by its full name: ${[found, ...others].map(choiceOf).join(' or ')}.`,
    });
  if (found.error !== '')
    throw new CoveyError('invalid', `Cannot use the template ${templateIdOf(found)}. ${found.error}`, {
      hint: `Report this to the maintainers of ${found.source.url}, or choose another template.`,
    });
  return { catalog: found.source, template: found };
}

const choiceOf = (template: ListedTemplate & { catalog: string }): string =>
  template.mainImage === '' ? templateIdOf(template) : `${templateIdOf(template)} (${template.mainImage})`;

function noCatalogError(name: string | undefined): CoveyError {
  const key = `catalog.${name ?? 'NAME'}`;
  return new CoveyError(
    'not-found',
    name === undefined ? 'All catalogs are turned off.' : `The cluster has no catalog ${name}.`,
    { hint: `An admin can add one with \`covey cluster config set ${key}=URL\`.` },
  );
}

function unreadCatalogError(catalogs: readonly LoadedCatalog[], alternative: string | undefined): CoveyError {
  const reasons = catalogs.map(({ name, error }) => `The catalog ${name} is not available. ${error}`);
  const advice = `Check that this node can reach the repository, or turn it off with \`covey cluster config set catalog.${catalogs[0]?.name}=off\`.`;
  return new CoveyError('unavailable', joinSentences(reasons), {
    hint:
      alternative === undefined
        ? advice
        : `${advice} To use another catalog's template, specify ${alternative}.`,
  });
}
