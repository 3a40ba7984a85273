import type { CaddyConfig } from './config-schema.ts';
import { addCaddySites, extractCaddySites, removeCaddySites } from './sites.ts';

/**
 * A Caddyfile as its common section and one section per app. Joining them with newlines gives the
 * full file.
 */
export type CaddyfileSections = readonly [common: string, ...apps: string[]];

export const joinCaddyfile = (caddyfile: string | CaddyfileSections): string =>
  typeof caddyfile === 'string' ? caddyfile : caddyfile.join('\n');

/**
 * With more changes, adapting the full file is cheaper, because a changed app costs two requests.
 */
const MAX_INCREMENTAL_CHANGES = 8;

/** Converts a Caddyfile to Caddy's JSON configuration. */
export interface CaddyfileAdapter {
  /** Throws the errors of `read`. */
  adapt(sections: CaddyfileSections): Promise<CaddyConfig>;
  /** Makes the next call adapt the full file. Call it after Caddy has rejected a result. */
  forget(): void;
}

/**
 * Creates an incremental adapter. Caddy needs as long to adapt a full Caddyfile as to load the
 * result. If few apps have changed, the adapter has Caddy adapt only those, and replaces their
 * sites in the previous result. It adapts the full file if a changed section contains more than
 * sites.
 * @param read has Caddy adapt a Caddyfile
 */
export function createCaddyfileAdapter(read: (caddyfile: string) => Promise<CaddyConfig>): CaddyfileAdapter {
  let last: { apps: ReadonlySet<string>; config: CaddyConfig } | undefined;
  let base: { common: string; config: CaddyConfig } | undefined;

  const adaptChanges = async ([common, ...apps]: CaddyfileSections): Promise<CaddyConfig | undefined> => {
    if (last === undefined || base?.common !== common) return undefined;
    const now = new Set(apps);
    const before = last.apps;
    const removed = [...before].filter((app) => !now.has(app));
    const added = apps.filter((app) => !before.has(app));
    const changes = removed.length + added.length;
    // No changes means that Caddy has restarted, possibly as a version that adapts the file
    // differently.
    if (changes === 0 || changes > MAX_INCREMENTAL_CHANGES || now.size < apps.length) return undefined;
    const { config: commonConfig } = base;
    const sites = (app: string) =>
      read(`${common}\n${app}`)
        .then((config) => extractCaddySites(config, commonConfig))
        .catch(() => undefined); // adapting the full file then reports the error
    const [oldSites, newSites] = await Promise.all([
      Promise.all(removed.map(sites)),
      Promise.all(added.map(sites)),
    ]);
    let config: CaddyConfig | undefined = last.config;
    for (const each of oldSites) config = config && each && removeCaddySites(config, each);
    for (const each of newSites) config = config && each && addCaddySites(config, each);
    return config;
  };

  return {
    adapt: async (sections) => {
      const [common, ...apps] = sections;
      const config = (await adaptChanges(sections)) ?? (await read(joinCaddyfile(sections)));
      if (base?.common !== common) base = { common, config: await read(common) };
      last = { apps: new Set(apps), config };
      return config;
    },
    forget: () => {
      last = undefined;
      base = undefined;
    },
  };
}
