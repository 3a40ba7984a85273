// This node's copies of the cluster's catalogs. Nothing is fetched before the first call.
import { DEFAULT_CATALOGS, splitSettingKey } from '../../config/cluster-keys.ts';
import type { Kv } from '../../consul/kv.ts';
import type { ShallowCopies, TreeEntry } from '../../git/shallow-copies.ts';
import { MINUTE_MS } from '../../lib/durations.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { singleLine } from '../../lib/output-block.ts';
import { unlessAborted } from '../../lib/unless-aborted.ts';
import { createKeyedLock } from '../../volumes/keyed-lock.ts';
import { type CatalogAddress, loadSettingsDocument, parseCatalogSetting } from '../config/index.ts';
import { type ConvertedTemplate, type ListedTemplate, openCatalogCommit } from './catalog-commit.ts';

/** A catalog at the commit that this node has. The first four fields are those of `CatalogSource`. */
export interface LoadedCatalog {
  name: string;
  url: string;
  commit: string;
  error: string;
  address: CatalogAddress;
  templates: readonly ListedTemplate[];
  /** When the repository was last queried, in Unix milliseconds. */
  checkedAt: number;
}

interface LoadOptions {
  only?: readonly string[] | undefined;
  refresh?: boolean;
}

export interface Catalogs {
  /** Returns the catalogs that are turned on, or those of them that `only` names. */
  load(options: LoadOptions, signal: AbortSignal): Promise<LoadedCatalog[]>;
  /** Like `load`, but returns a promise for each catalog's name, so that a slow catalog delays no other. */
  startLoading(options: LoadOptions, signal: AbortSignal): Promise<Map<string, Promise<LoadedCatalog>>>;
  /** Converts a template of any commit. Errors: `unavailable`, `not-found`, `invalid`. */
  convert(
    catalog: LoadedCatalog,
    template: { name: string; commit: string },
    signal: AbortSignal,
  ): Promise<ConvertedTemplate>;
  readFiles(catalog: LoadedCatalog, entries: readonly TreeEntry[], signal: AbortSignal): Promise<Buffer[]>;
}

const MAX_AGE_MS = 10 * MINUTE_MS;

/** @param deps.signal aborts when the peer stops. A fetch outlives its caller, because the next one needs it too. */
export function createCatalogs(deps: {
  kv: Pick<Kv, 'get'>;
  copies: ShallowCopies;
  signal: AbortSignal;
}): Catalogs {
  const { kv, copies } = deps;
  const lockRepository = createKeyedLock();
  const loaded = new Map<string, LoadedCatalog>();

  async function loadConfigured(
    signal: AbortSignal,
  ): Promise<Pick<LoadedCatalog, 'name' | 'url' | 'address'>[]> {
    const stored = Object.entries((await loadSettingsDocument(kv, signal))?.settings ?? {});
    const values = {
      ...DEFAULT_CATALOGS,
      ...Object.fromEntries(stored.map(([key, { value }]) => [key, value])),
    };
    return Object.keys(values)
      .toSorted()
      .flatMap((key) => {
        const { group, name } = splitSettingKey(key);
        const url = values[key] ?? '';
        const address = group === 'catalog' ? parseCatalogSetting(key, url) : undefined;
        return address ? [{ name, url, address }] : [];
      });
  }

  async function update(
    configured: Pick<LoadedCatalog, 'name' | 'url' | 'address'>,
    notBefore: number,
  ): Promise<LoadedCatalog> {
    const { name, url, address } = configured;
    const last = loaded.get(name)?.url === url ? loaded.get(name) : undefined;
    if (last && last.checkedAt > notBefore) return last;
    const catalog: LoadedCatalog = { ...configured, commit: '', error: '', templates: [], checkedAt: 0 };
    const report = (thrown: unknown): undefined => {
      catalog.error ||= singleLine(asCoveyError(thrown).message);
    };
    try {
      const fetched = await copies.fetch(address.repo, address.ref, deps.signal).catch(report);
      const commit = fetched ?? (await copies.lastFetched(address.repo, address.ref, deps.signal));
      if (commit !== undefined) {
        const list = async () => (await openCatalogCommit(copies, address, commit, deps.signal)).list();
        catalog.templates = commit === last?.commit ? last.templates : await list();
        catalog.commit = commit;
        if (catalog.templates.length === 0) catalog.error ||= `${url} has no templates.`;
      }
    } catch (thrown) {
      report(thrown);
    }
    catalog.checkedAt = Date.now();
    loaded.set(name, catalog);
    return catalog;
  }

  const startLoading: Catalogs['startLoading'] = async ({ only, refresh = false }, signal) => {
    const all = await loadConfigured(signal);
    for (const name of loaded.keys()) if (!all.some((each) => each.name === name)) loaded.delete(name);
    await copies.retain(all.map(({ address }) => address.repo));
    const notBefore = Date.now() - (refresh ? 0 : MAX_AGE_MS);
    return new Map(
      all
        .filter(({ name }) => only?.includes(name) ?? true)
        .map((each) => [each.name, lockRepository(each.address.repo, () => update(each, notBefore))]),
    );
  };

  return {
    startLoading,
    async load(options, signal) {
      return unlessAborted(Promise.all((await startLoading(options, signal)).values()), signal);
    },
    async convert({ address, commit: current }, { name, commit }, signal) {
      if (commit !== current)
        await lockRepository(address.repo, () => copies.fetch(address.repo, commit, signal), signal);
      return (await openCatalogCommit(copies, address, commit, signal)).convert(name);
    },
    readFiles: ({ address }, entries, signal) => copies.readFiles(address.repo, entries, signal),
  };
}
