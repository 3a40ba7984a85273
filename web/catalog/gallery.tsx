import { PackageSearch } from 'lucide';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { CatalogEntry__Output as CatalogEntry } from '../../src/generated/covey/v1/CatalogEntry.ts';
import type { CatalogReply__Output as CatalogReply } from '../../src/generated/covey/v1/CatalogReply.ts';
import type { TemplateLogo__Output as TemplateLogo } from '../../src/generated/covey/v1/TemplateLogo.ts';
import { searchCatalog, templateIdOf } from '../../src/lib/catalog.ts';
import { linkTo } from '../../src/lib/ui-links.ts';
import { callApi, streamApi } from '../api.ts';
import { t } from '../i18n.ts';
import { useDraft } from '../new-app/use-draft.ts';
import { useFetchedOnce } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { FilterField } from '../ui/fields.tsx';
import { Empty, Loaded } from '../ui/states.tsx';

const PAGE_SIZE = 36;
const MAX_CATEGORIES = 16;
/** These tags describe nearly every template. */
const GENERAL_TAG = /^(self|hosted|open|source|docker|free|web|management|platform)\b/;

/** Lists the templates of all catalogs. */
export function Gallery() {
  const fetched = useFetchedOnce((signal) => callApi<CatalogReply>('Catalog', {}, signal));
  return <Loaded fetched={fetched}>{(reply) => <Templates reply={reply} />}</Loaded>;
}

/** Returns the most frequent tags, in alphabetical order. */
function categoriesOf(entries: readonly CatalogEntry[]): string[] {
  const tags = entries.flatMap((entry) => entry.tags).filter((tag) => !GENERAL_TAG.test(tag));
  return [...Map.groupBy(tags, (tag) => tag)]
    .sort(([, one], [, other]) => other.length - one.length)
    .slice(0, MAX_CATEGORIES)
    .map(([tag]) => tag)
    .sort();
}

function Templates({ reply: { catalogs, entries } }: { reply: CatalogReply }) {
  const [{ query, category, count }, set] = useDraft('gallery', {
    query: '',
    category: '',
    count: PAGE_SIZE,
  });
  const categories = useMemo(() => categoriesOf(entries), [entries]);
  const found = searchCatalog(entries, query).filter(
    ({ tags }) => category === '' || tags.includes(category),
  );
  const shown = found.slice(0, count);
  const logos = useLogos(shown.map(templateIdOf));
  return (
    <>
      {catalogs
        .filter(({ error }) => error !== '')
        .map(({ name, error }) => (
          <Alert key={name} tone="warn" title={t('Cannot read the catalog {}.', name)}>
            <p class="muted multiline">{error}</p>
          </Alert>
        ))}
      <div class="row">
        <FilterField
          label={t('Search the templates')}
          value={query}
          onChange={(text) => set({ query: text, count: PAGE_SIZE })}
        />
      </div>
      <fieldset class="gallery-categories" aria-label={t('Categories')}>
        {categories.map((tag) => (
          <button
            key={tag}
            type="button"
            aria-pressed={tag === category}
            onClick={() => set({ category: tag === category ? '' : tag, count: PAGE_SIZE })}
          >
            {tag}
          </button>
        ))}
      </fieldset>
      {found.length === 0 && (
        <Empty
          icon={PackageSearch}
          title={catalogs.length === 0 ? t('All catalogs are turned off.') : t('No template matches.')}
        />
      )}
      <ul class="gallery">
        {shown.map((entry) => (
          <li key={templateIdOf(entry)}>
            <TemplateTile entry={entry} logo={logos[templateIdOf(entry)]} />
          </li>
        ))}
      </ul>
      {found.length > count && (
        <div class="row">
          <Button onClick={() => set({ count: count + PAGE_SIZE })}>{t('Show more templates')}</Button>
        </div>
      )}
    </>
  );
}

const TemplateTile = ({ entry, logo }: { entry: CatalogEntry; logo: string | undefined }) => (
  <a class="card" href={linkTo('new', 'catalog', entry.catalog, entry.name)}>
    <span class="gallery-heading">
      <span class="gallery-logo" aria-hidden="true">
        {logo ? <img src={logo} alt="" /> : entry.title.charAt(0)}
      </span>
      <b class="truncate">{entry.title}</b>
    </span>
    <span class="gallery-description muted">{entry.description}</span>
    {entry.mainImage && <small class="truncate">{entry.mainImage}</small>}
    <span class="row">
      <small>
        {entry.catalog} · {entry.license}
      </small>
      {entry.hasHostAccess && <Badge tone="warn">{t('Host access')}</Badge>}
      {entry.error !== '' && <Badge tone="bad">{t('Invalid template')}</Badge>}
    </span>
  </a>
);

/** Returns the logos that have arrived, as `data:` URLs. Each one is requested only once. */
function useLogos(names: readonly string[]): Readonly<Record<string, string>> {
  const [logos, setLogos] = useState<Record<string, string>>({});
  const requested = useRef(new Set<string>());
  useEffect(() => {
    const controller = new AbortController();
    const load = async () => {
      const missing = names.filter((name) => !requested.current.has(name));
      for (let first = 0; first < missing.length; first += PAGE_SIZE) {
        const batch = missing.slice(first, first + PAGE_SIZE);
        for await (const { name, url } of streamApi<TemplateLogo>(
          'TemplateLogos',
          { names: batch },
          controller.signal,
        ))
          setLogos((earlier) => ({ ...earlier, [name]: url }));
        for (const name of batch) requested.current.add(name);
      }
    };
    // A tile without a logo shows the template's initial.
    load().catch(() => undefined);
    return () => controller.abort();
  }, [names.join()]);
  return logos;
}
