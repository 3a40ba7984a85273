import type { Entrance__Output as Entrance } from '../../src/generated/covey/v1/Entrance.ts';
import type { SiteProtection__Output as SiteProtection } from '../../src/generated/covey/v1/SiteProtection.ts';
import { admittedText, conditionsText, entranceNameText, upstreamText } from '../../src/lib/entrance-text.ts';
import { t, translateImported } from '../i18n.ts';

const KINDS: Readonly<Record<string, string>> = {
  site: t('Site'),
  path: t('Path'),
  port: t('Published port'),
  haproxy: t('HAProxy frontend'),
  'host-network': t('Host network'),
  link: t('Link'),
  network: t('Shared network'),
};

export const describeKind = ({ kind }: Entrance): string => KINDS[kind] ?? kind;

export const describeName = (entrance: Entrance): string => entranceNameText(entrance, translateImported);

export const describeAdmitted = (entrance: Entrance): string => admittedText(entrance, translateImported);

/** Returns `→ SERVICE:PORT`, or an empty string if the entrance leads to no container. */
export const describeUpstream = (entrance: Entrance): string =>
  entrance.service && `→ ${upstreamText(entrance, translateImported)}`;

/** Returns who satisfies this one rule. */
export const describeRule = (rule: SiteProtection): string =>
  conditionsText(rule.method === 'public' ? [] : [{ ...rule, rule: rule.site }], translateImported);

export const entranceKeyOf = ({ kind, name, service, port }: Entrance): string =>
  [kind, name, service, port].join(' ');
