import type { ProjectPort, ProjectService } from '../../compose/model.ts';
import { describeImage, isHttpsPort, mayBeLastResort, mayServeHttp } from './known-images.ts';
import { labelledSitesOf, portInText } from './proxy-labels.ts';
import { joinedText } from './services.ts';

/** The sources of a service's web ports, from the most to the least reliable. */
export const PORT_EVIDENCE = ['site-port', 'label', 'published', 'exposed', 'implied'] as const;
export type PortEvidence = (typeof PORT_EVIDENCE)[number];

export const isTcpPort = ({ protocol }: ProjectPort): boolean => (protocol ?? 'tcp') === 'tcp';

/** Returns the node's port, or the first of a range. Returns undefined if Docker would choose it. */
export const hostPortOf = ({ published }: ProjectPort): number | undefined =>
  portInText(String(published ?? '').split('-')[0]);

/** Returns the port in the container. Compose omits the value 0. */
export const containerPortOf = ({ target }: ProjectPort): number => Number(target ?? 0);

const publishedTcp = ({ ports }: ProjectService): (ProjectPort & { target: number })[] =>
  (ports ?? []).filter(isTcpPort).map((port) => ({ ...port, target: containerPortOf(port) }));

/** Returns the container port that the service publishes as `hostPort`. */
export const targetOfHostPort = (service: ProjectService, hostPort: number): number | undefined =>
  publishedTcp(service).find((port) => hostPortOf(port) === hostPort)?.target;

const exposedPorts = ({ expose }: ProjectService): number[] =>
  (expose ?? []).flatMap((port) => portInText(String(port).replace(/\/tcp$/, '')) ?? []);

const LOCAL_URL = /\b(https?):\/\/(?:localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1?\])(?::(\d+))?(?![\w.:$])/g;

function healthCheckUrls({ healthcheck }: ProjectService): { port: number; isTls: boolean }[] {
  return [...joinedText(healthcheck).matchAll(LOCAL_URL)].flatMap(([, scheme, written]) => {
    const isTls = scheme === 'https';
    const port = portInText(written ?? (isTls ? '443' : '80'));
    return port === undefined ? [] : [{ port, isTls }];
  });
}

/** Returns the ports that the health check, the variable `PORT` or the image suggest. */
function impliedPorts(service: ProjectService): number[] {
  const configured = portInText(service.environment?.PORT) ?? describeImage(service.image).port;
  return [...healthCheckUrls(service).map(({ port }) => port), ...(configured ? [configured] : [])];
}

const labelledPorts = (service: ProjectService): number[] =>
  labelledSitesOf(service).flatMap(({ port }) => port ?? []);

const declaredPorts = (service: ProjectService): number[] => [
  ...publishedTcp(service).map(({ target }) => target),
  ...exposedPorts(service),
];

/** Returns every TCP port on which the container seems to listen, regardless of the protocol. */
export const listeningPortsOf = (service: ProjectService): number[] => [
  ...new Set([...declaredPorts(service), ...labelledPorts(service), ...impliedPorts(service)]),
];

/** Whether the container expects TLS on a port. */
export function expectsTls(service: ProjectService, port: number): boolean {
  if (port === 80 || port === targetOfHostPort(service, 80)) return false;
  const checked = healthCheckUrls(service).find((url) => url.port === port);
  return checked?.isTls ?? (isHttpsPort(port) || port === targetOfHostPort(service, 443));
}

/** Returns the published port on which a service serves the same sites as on `port`, with TLS. */
export function tlsTwinOf(service: ProjectService, port: number): number | undefined {
  if (expectsTls(service, port)) return undefined;
  const twin = port === targetOfHostPort(service, 80) ? targetOfHostPort(service, 443) : undefined;
  const conventional = { 80: 443, 8080: 8443, 9000: 9443 }[port];
  const found = twin ?? publishedTcp(service).find(({ target }) => target === conventional)?.target;
  return found !== undefined && expectsTls(service, found) ? found : undefined;
}

/** Returns the ports that may serve the site of a service, from the most reliable source of any. */
export function webPortsOf(service: ProjectService): { evidence: PortEvidence; ports: number[] } | undefined {
  const sources: Record<PortEvidence, number[]> = {
    'site-port': [targetOfHostPort(service, 80) ?? targetOfHostPort(service, 443) ?? []].flat(),
    label: labelledPorts(service),
    published: narrowed(service, publishedWebPorts(service)),
    exposed: narrowed(service, exposedPorts(service).filter(mayServeHttp)),
    implied: withoutTlsPorts(service, impliedPorts(service).filter(mayServeHttp)),
  };
  const evidence = PORT_EVIDENCE.find((each) => sources[each].length > 0);
  return evidence && { evidence, ports: [...new Set(sources[evidence])] };
}

/** Few web servers use the same port for UDP, but most DNS, game and media servers do. */
const isAlsoUdp = ({ ports }: ProjectService, port: number): boolean =>
  (ports ?? []).some((each) => containerPortOf(each) === port && !isTcpPort(each)) && !isHttpsPort(port);

/** Returns the published ports that could serve a site, including those that are unusual for HTTP. */
export const lastResortPortsOf = (service: ProjectService): number[] =>
  [...new Set(publishedTcp(service).map(({ target }) => target))].filter(
    (port) => mayBeLastResort(port) && !isAlsoUdp(service, port),
  );

function publishedWebPorts(service: ProjectService): number[] {
  const targets = publishedTcp(service).map(({ target }) => target);
  const { port: usual } = describeImage(service.image);
  const web = targets.filter((port) => port === usual || (mayServeHttp(port) && !isAlsoUdp(service, port)));
  // A server for other protocols often leaves the port of its web interface unpublished.
  const isMixed = web.length > 0 && web.length < targets.length;
  return isMixed && usual !== undefined && !web.includes(usual) && !web.includes(80) ? [usual, ...web] : web;
}

/** Reduces several declared ports to the one that the health check or the image confirms. */
function narrowed(service: ProjectService, ports: readonly number[]): number[] {
  const plain = withoutTlsPorts(service, ports);
  const declared = declaredPorts(service);
  const confirmed = plain.filter((port) => declared.includes(port) && impliedPorts(service).includes(port));
  return confirmed.length > 0 ? confirmed : plain;
}

function withoutTlsPorts(service: ProjectService, ports: readonly number[]): number[] {
  const plain = ports.filter((port) => !expectsTls(service, port));
  return plain.length > 0 ? plain : [...ports];
}
