import type { SummaryPort__Output as SummaryPort } from '../../src/generated/covey/v1/SummaryPort.ts';
import { t } from '../i18n.ts';
import { upstreamOf } from './addresses.ts';

const PORT_REACH: Readonly<Record<string, string>> = {
  'every-node': t('Open on every node'),
  master: t('Open on the master only'),
  loopback: t('Private: open on the loopback address of the master'),
  site: t('Not opened: the domain replaces it'),
  closed: t('Closed'),
};

export const describePortReach = ({ reach }: SummaryPort): string => PORT_REACH[reach] ?? reach;

export const portLabelOf = ({ published, protocol, service, target }: SummaryPort): string =>
  `${published || '*'}/${protocol} → ${upstreamOf({ service, port: target })}`;

/** Whether the port is open and has one fixed number, which `--unpublish` needs. */
export const isClosablePort = ({ published, reach }: SummaryPort): boolean =>
  Number(published) > 0 && reach !== 'site' && reach !== 'closed';
