import type { AppAccess } from '../app/entrances/access.ts';
import type { Entrance } from '../app/entrances/entrance.ts';
import { listEntrances } from '../app/entrances/list.ts';
import { linksTo } from './links.ts';
import type { ViewedApp } from './view.ts';

/** Returns the entrances of the app `name`, with the links that the apps in the view have to it. */
export function entrancesOf(
  name: string,
  access: AppAccess,
  view: { apps: readonly ViewedApp[] } | undefined,
): Entrance[] {
  const links = linksTo(view, name).map(({ client, link: { service, port } }) => ({
    client: client.name,
    service,
    port,
  }));
  return listEntrances(access, links);
}
