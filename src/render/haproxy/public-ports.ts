import { parseBindPorts } from './line.ts';

/** Matches an `ADDRESS:PORT` to which only the node itself can connect. */
export const LOCAL_ADDRESS =
  /^(?:ipv[46]@)?(?:127\.[\d.]+|\[?::1\]?|localhost|host\.docker\.internal):[\d-]+$/;
const TRUSTS_SENDER = /\saccept-(?:proxy|netscaler-cip)(?:\s|$)/;

/** Returns the ports and ranges on which the apps in a haproxy.cfg accept clients. */
export function publicAppPorts(haproxyConfig: string): string[] {
  const ranges = haproxyConfig
    .split(/^(?=\S)/m)
    .filter((section) => /^frontend (?:swarm-)?front-/.test(section))
    .flatMap((section) => [...section.matchAll(/^\s+bind\s+(\S+)(.*)$/gm)])
    .flatMap(([, addresses = '', options = '']) => (TRUSTS_SENDER.test(options) ? [] : addresses.split(',')))
    .filter((address) => !LOCAL_ADDRESS.test(address))
    .map(parseBindPorts)
    .flatMap((parsed) => (typeof parsed === 'string' ? [] : parsed));
  return [...new Set(ranges.map(([first, last]) => (first === last ? `${first}` : `${first}-${last}`)))];
}
