import { isLinkTarget } from '../app/link-target.ts';
import type { AppLink } from '../app/links.ts';
import type { NamedRecord } from '../app/record.ts';
import type { App } from '../generated/covey/v1/App.ts';
import { memoizeByObject } from '../lib/memoize.ts';
import { createAppFilter } from './app-queries.ts';
import { appIn, type RecordedApp, type ViewedApp } from './view.ts';

type Apps = { apps: readonly ViewedApp[] };

/** A link with both of its apps. */
export interface ResolvedLink {
  link: AppLink;
  client: RecordedApp;
  /** Undefined if the app no longer exists, or has another owner. */
  target: RecordedApp | undefined;
}

const appsWithLinksIn = createAppFilter(({ record }) => record.links?.length);
const renamedAppsIn = createAppFilter(({ record }) => record.former_names?.length);

/**
 * Returns the app that a link was made to, under its current name, or undefined if that app no longer exists
 * or has another owner. A link of 0.5.0 accepts any app with the name, until its client's master has migrated it.
 */
export function findLinkTarget(view: Apps, link: AppLink): RecordedApp | undefined {
  const renamed = renamedAppsIn(view)
    .flatMap((app) => (app.record.former_names ?? []).map((former) => ({ app, ...former })))
    .filter(({ name, until }) => name === link.app && until > link.at)
    .toSorted((a, b) => a.until - b.until)
    .map(({ app }) => app);
  const named = appIn(view, link.app);
  const candidates = [...renamed, ...(named && 'record' in named ? [named] : [])];
  const app = candidates.find((each) => link.origin === undefined || isLinkTarget(link, each));
  return app && (app.record.owner ?? undefined) === link.owner ? app : undefined;
}

const resolveLinks = memoizeByObject((apps: Apps['apps']) => {
  const resolved = appsWithLinksIn({ apps }).flatMap((client) =>
    (client.record.links ?? []).map((link) => ({ link, client, target: findLinkTarget({ apps }, link) })),
  );
  // During a rename, the view can have an app under both names.
  const byId = new Map(resolved.map((each): [string, ResolvedLink] => [each.link.id, each]));
  return { byId, byTarget: Map.groupBy(byId.values(), ({ target }) => target?.name) };
});

export const linksIn = ({ apps }: Apps): ResolvedLink[] => [...resolveLinks(apps).byId.values()];

export const linkById = ({ apps }: Apps, id: string): ResolvedLink | undefined =>
  resolveLinks(apps).byId.get(id);

/** Returns the links of other apps that lead to this one. */
export const linksTo = (view: Apps | undefined, app: string): readonly ResolvedLink[] =>
  (view && resolveLinks(view.apps).byTarget.get(app)) ?? [];

/** Returns the fields of the API that list an app's links in both directions, if it has any. */
export function describeLinksOf(
  view: Apps,
  { name, record }: NamedRecord,
): Pick<App, 'links' | 'linkedFrom'> {
  const describe = ({ link: { app, service, port, host }, client, target }: ResolvedLink) => ({
    app: client.name,
    target: target?.name ?? app,
    service,
    port,
    host,
    ...(target === undefined && { isTargetGone: true }),
  });
  const own = (record.links ?? []).flatMap(({ id }) => linkById(view, id) ?? []);
  const incoming = linksTo(view, name);
  return {
    ...(own.length > 0 && { links: own.map(describe) }),
    ...(incoming.length > 0 && { linkedFrom: incoming.map(describe) }),
  };
}
