import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { withRequestedLink } from '../link-changes.ts';
import type { AppLink } from '../links.ts';
import { type AppState, defineSetting, withFields } from './row.ts';

const LINK = /^([^:\s]+):(?:([\w.-]+):)?(\d{1,5})$/;

/** Parses a valid entry of `links`. */
export function parseLink(text: string): { target: string; service: string; port: number } {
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
    const matches = (link: AppLink, { target, service, port }: (typeof wanted)[number]) =>
      (state.targetOf(link)?.name ?? link.app) === target &&
      ['', link.service].includes(service) &&
      port === link.port;
    // A link whose target is gone stays broken, because another app with that name may have other data.
    const kept = (state.record.links ?? []).filter((link) => wanted.some((each) => matches(link, each)));
    let changed = withFields(state, { links: kept });
    for (const request of wanted.filter((each) => !kept.some((link) => matches(link, each)))) {
      const target = state.apps.find(({ name }) => name === request.target);
      if (!target || (tenant !== undefined && target.record.owner !== tenant))
        throw new CoveyError(
          'not-found',
          `Cannot link ${state.name} to ${request.target}: there is no such app.`,
          {
            hint: 'Deploy that app first.',
          },
        );
      changed = withFields(changed, { links: withRequestedLink(changed, target, request) });
    }
    return changed;
  },
});
