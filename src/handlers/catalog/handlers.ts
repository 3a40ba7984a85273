import { logoUrlOf, MAX_LOGO_BYTES } from '../../app/catalog/listing.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import type { CatalogEntry } from '../../generated/covey/v1/CatalogEntry.ts';
import type { CatalogSource } from '../../generated/covey/v1/CatalogSource.ts';
import { templateIdOf } from '../../lib/catalog.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { ListedTemplate } from './catalog-commit.ts';
import type { Catalogs, LoadedCatalog } from './catalogs.ts';
import { describeTemplateChange, installedTemplateOf } from './changes.ts';
import { findTemplate, parseTemplateId, visibleTemplates } from './find-template.ts';

const MAX_LOGOS = 100;

const sourceMessageOf = ({ name, url, commit, error }: LoadedCatalog): CatalogSource => ({
  name,
  url,
  commit,
  error,
});

function entryMessageOf(catalog: LoadedCatalog, template: ListedTemplate): CatalogEntry {
  const { name, title, description, tags, website, license, hasHostAccess, error, mainImage } = template;
  return {
    catalog: catalog.name,
    name,
    title,
    description,
    tags,
    website,
    license,
    hasHostAccess,
    error,
    mainImage,
  };
}

export function catalogHandlers({
  kv,
  catalogs,
}: Pick<ClusterContext, 'kv'> & { catalogs: Catalogs }): Pick<
  RpcHandlers['Cluster'],
  'Catalog' | 'Template' | 'TemplateLogos'
> {
  return {
    async Catalog({ refresh }, { signal, caller }) {
      const loaded = await catalogs.load({ refresh }, signal);
      return {
        catalogs: loaded.map(sourceMessageOf),
        entries: loaded.flatMap((catalog) =>
          visibleTemplates(catalog, caller.tenant).map((each) => entryMessageOf(catalog, each)),
        ),
      };
    },

    async Template({ name, app, refresh }, { signal, caller }) {
      const own =
        app === '' ? undefined : installedTemplateOf(findApp(await loadRecords(kv, signal), app).record);
      const requested = parseTemplateId(name === '' && own ? templateIdOf(own) : name);
      // An app stays with its catalog, even if another one gets a template of that name.
      const isOwn =
        own?.name.toLowerCase() === requested.name.toLowerCase() &&
        (requested.catalog ?? own.catalog) === own.catalog;
      const id = isOwn ? own : requested;
      const loaded = await catalogs.load(
        { only: id.catalog === undefined ? undefined : [id.catalog], refresh },
        signal,
      );
      const { catalog, template } = findTemplate(loaded, id, caller.tenant);
      const current = await catalogs.convert(
        catalog,
        { name: template.name, commit: catalog.commit },
        signal,
      );
      const { tenantNeeds: _, ...project } = current;
      return {
        ...project,
        entry: entryMessageOf(catalog, template),
        source: sourceMessageOf(catalog),
        unreachable: loaded.filter(({ commit }) => commit === '').map(sourceMessageOf),
        change: isOwn
          ? await describeTemplateChange(catalogs, { catalog, installed: own, current }, signal)
          : null,
      };
    },

    async *TemplateLogos({ names }, { signal, caller }) {
      if (names.length > MAX_LOGOS)
        throw new CoveyError('invalid', `A request can name at most ${MAX_LOGOS} templates.`);
      const only = names.flatMap((name) => parseTemplateId(name).catalog ?? []);
      for (const catalog of await catalogs.load({ only }, signal)) {
        const logos = visibleTemplates(catalog, caller.tenant).flatMap(({ name, logo }) => {
          const id = templateIdOf({ catalog: catalog.name, name });
          return names.includes(id) && logo?.isRegular && logo.size <= MAX_LOGO_BYTES
            ? [{ ...logo, name: id }]
            : [];
        });
        const contents = await catalogs.readFiles(catalog, logos, signal);
        for (const [index, { name, path }] of logos.entries()) {
          const url = logoUrlOf(path, contents[index] ?? Buffer.alloc(0));
          if (url !== undefined) yield { name, url };
        }
      }
    },
  };
}
