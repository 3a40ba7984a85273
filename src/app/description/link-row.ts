import { z } from 'zod';
import { isRequestedLink, type RequestedLink, withRequestedLink } from '../link-changes.ts';
import type { AppLink } from '../links.ts';
import { type AppState, defineSetting, withFields } from './row.ts';

const LINK = /^([^:\s]+):(?:([\w.-]+):)?([1-9]\d{0,4})$/;

/** Parses a valid entry of `links`. */
export function parseLink(text: string): RequestedLink {
  const [, target = '', service = '', port] = LINK.exec(text) ?? [];
  return { target, service, port: Number(port) };
}

function formatLink(link: AppLink, { targetOf }: AppState): string {
  const target = targetOf(link);
  const isOnlyService = target && Object.keys(target.record.ct).join() === link.service;
  return [target?.name ?? link.app, ...(isOnlyService ? [] : [link.service]), link.port].join(':');
}

export const LINK_ROW = defineSetting({
  help: 'The ports of other apps that the app may reach, each as APP:[SERVICE:]PORT.',
  example: '["postgres:5432"]',
  guide: 'links',
  lifetime: 'app',
  compose: 'merged',
  fields: ['links'],
  schema: z.array(z.string().regex(LINK, { error: 'must be APP:PORT or APP:SERVICE:PORT' })),
  fallback: () => [],
  idOf: (text) => text.replace(/:.*:/, ':'),
  read: (state) => (state.record.links ?? []).map((link) => formatLink(link, state)),
  write: (state, texts = [], { tenant }) => {
    const wanted = texts.map(parseLink);
    // A link whose target is gone stays broken, because another app with that name may have other data.
    const kept = (state.record.links ?? []).filter((link) =>
      wanted.some((each) => isRequestedLink(state, link, each)),
    );
    return wanted
      .filter((each) => !kept.some((link) => isRequestedLink(state, link, each)))
      .reduce(
        (changed, each) => withRequestedLink(changed, each, tenant),
        withFields(state, { links: kept }),
      );
  },
});
