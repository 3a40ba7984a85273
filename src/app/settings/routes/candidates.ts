import type { ProjectModel, ProjectService } from '../../compose/model.ts';
import type { DomainSetting } from '../settings.ts';
import { describeImage } from './known-images.ts';
import { labelledSitesOf } from './proxy-labels.ts';
import { dependenciesOf, joinedText, type NamedService, startedServices } from './services.ts';
import { lastResortPortsOf, PORT_EVIDENCE, type PortEvidence, webPortsOf } from './web-ports.ts';

/** A container port to which a domain can lead. */
export interface UpstreamCandidate {
  service: string;
  port: number;
}

export interface UpstreamGuess {
  /** The most likely one comes first. */
  candidates: UpstreamCandidate[];
  /** True if there is one candidate, and no other service is likely to be the site. */
  isCertain: boolean;
  /** True if the site may be a service that is not among the candidates. */
  isIncomplete?: boolean;
}

interface WebService {
  name: string;
  evidence: PortEvidence;
  ports: number[];
}

const hasWord = (words: string) => new RegExp(`(^|[-_.])(${words})\\d*($|[-_.])`, 'i');
const FRONT_NAME = hasWord('front|frontend|fe|web|webapp|webui|www|ui|client|dashboard|console|proxy|nginx');
const BACK_NAME = hasWord('api|backend|admin|ws|websocket|realtime|metrics|exporter|collector|processor');
const BACKGROUND_NAME = hasWord(
  'workers?|cron|scheduler|beat|queue|sidekiq|celery|jobs?|runners?|init|setup|migrate|migrations?|backup',
);
const STORE_NAME = /^(db|database|cache|postgres(ql)?|mysql|mariadb|mongo(db)?|redis)$/i;

/** Infers the service and port for the domain `address`, which is `HOST[/PATH]`. */
export function guessUpstream(model: ProjectModel, address: string): UpstreamGuess {
  const services = possibleSiteServices(model);
  const all = services.flatMap(([name, service]) => webServiceOf(name, service) ?? []);
  if (all.length === 0)
    return { ...guessFrom(model, supportingWebServices(model)), isCertain: false, isIncomplete: true };
  const evidence = PORT_EVIDENCE.find((each) => all.some((service) => service.evidence === each));
  const best = all.filter((service) => service.evidence === evidence);
  if (evidence === 'site-port') return guessFrom(model, best);
  const labelled = services.flatMap(([name, service]) => labelledWebService(name, service, address) ?? []);
  if (labelled.length > 0) return guessFrom(model, labelled);
  if (evidence === 'label' || evidence === 'published') {
    // Labels and published ports both select the services that clients reach.
    const isPublic = (name: string) =>
      hasRoutingLabels(model.services[name] ?? {}) || best.some((each) => each.name === name);
    return withRivals(
      model,
      services,
      all.filter(({ name }) => isPublic(name)),
    );
  }
  // Nothing is published, so the file was written for an external proxy.
  const front = all.filter((service) => isProxyOfAll(model, service, all));
  return front.length === 1 ? guessFrom(model, front) : withRivals(model, services, best);
}

/** Infers the port for a domain that names its service. */
export function guessPort(model: ProjectModel, name: string, address: string): UpstreamGuess {
  const service = model.services[name] ?? {};
  const found = labelledWebService(name, service, address) ?? webServiceOf(name, service);
  return guessFrom(model, found ? [found] : []);
}

/** Infers the only published port of a service, or of the app, even if it is unusual for HTTP. */
export function guessLonePort(model: ProjectModel, name: string | undefined): UpstreamGuess {
  const services: NamedService[] =
    name === undefined ? possibleSiteServices(model) : [[name, model.services[name] ?? {}]];
  const all = services.flatMap(([service, definition]) =>
    lastResortPortsOf(definition).map((port) => ({ service, port })),
  );
  return all.length === 1 ? { candidates: all, isCertain: true } : { candidates: [], isCertain: false };
}

/** Decides a guess if the other paths of the same host name all of its candidates but one. */
export function withoutTakenUpstreams(
  model: ProjectModel,
  guess: UpstreamGuess,
  others: readonly DomainSetting[],
): UpstreamGuess {
  if (guess.isIncomplete || guess.candidates.length < 2) return guess;
  const [left, ...more] = guess.candidates.filter(
    ({ service, port }) =>
      !others.some((other) => other.service === service && (other.port ?? port) === port),
  );
  if (left === undefined || more.length > 0) return guess;
  // An admin interface is never published by elimination.
  const { role } = describeImage(model.services[left.service]?.image);
  return role === 'app' || role === 'proxy' ? { candidates: [left], isCertain: true } : guess;
}

/** Returns the started services, without those that only support the others. */
export function possibleSiteServices(model: ProjectModel): NamedService[] {
  const started = startedServices(model).filter(
    ([name, { image, network_mode: mode }]) =>
      describeImage(image).role !== 'store' && !STORE_NAME.test(name) && mode !== 'none',
  );
  const isMain = ([name, service]: NamedService) =>
    webPortsOf(service)?.evidence === 'site-port' ||
    hasRoutingLabels(service) ||
    (describeImage(service.image).role !== 'backing' && !isBackground(name, service));
  return started.some(isMain) ? started.filter(isMain) : started;
}

/** Returns the services that publish an HTTP API, such as a search engine. */
function supportingWebServices(model: ProjectModel): WebService[] {
  return startedServices(model)
    .filter(([, { image }]) => describeImage(image).role === 'backing')
    .flatMap(([name, service]) => webServiceOf(name, service) ?? [])
    .filter(({ evidence }) => evidence === 'published');
}

/** Whether a service is a worker or a task. A published port shows that it is more than that. */
const isBackground = (name: string, { ports }: ProjectService): boolean =>
  BACKGROUND_NAME.test(name) && !ports?.length;

const hasRoutingLabels = (service: ProjectService): boolean => labelledSitesOf(service).length > 0;

function webServiceOf(name: string, service: ProjectService): WebService | undefined {
  const found = webPortsOf(service);
  return found && { name, ...found };
}

/** Returns the service with the ports that its labels assign to exactly this address. */
function labelledWebService(name: string, service: ProjectService, address: string): WebService | undefined {
  const sites = labelledSitesOf(service).filter(
    (site) => site.address?.replace(/\/$/, '').toLowerCase() === address.toLowerCase(),
  );
  if (sites.length === 0) return undefined;
  const ports = [...new Set(sites.flatMap(({ port }) => port ?? []))];
  return ports.length > 0 ? { name, evidence: 'label', ports } : webServiceOf(name, service);
}

/** Whether a service is a reverse proxy that depends on all other services with a web port. */
function isProxyOfAll(model: ProjectModel, { name }: WebService, all: readonly WebService[]): boolean {
  const dependencies = dependenciesOf(model, name);
  return (
    describeImage(model.services[name]?.image).role === 'proxy' &&
    all.every((other) => other.name === name || dependencies.has(other.name))
  );
}

/**
 * Adds the services that may be the site although there is less evidence for their ports. Even a
 * rival without any known port makes the guess uncertain.
 */
function withRivals(
  model: ProjectModel,
  services: readonly NamedService[],
  best: readonly WebService[],
): UpstreamGuess {
  const names = best.map(({ name }) => name);
  const isDeclared = best.every(({ evidence }) => evidence === 'label' || evidence === 'published');
  const hasNodePort = names.some((name) => model.services[name]?.ports?.some(({ published }) => published));
  const rivals = services.filter(([name, service]) => {
    if (names.includes(name)) return false;
    if (hasRoutingLabels(service)) return true;
    const isInFront = names.some((other) => dependenciesOf(model, name).has(other));
    const isNamedFront = FRONT_NAME.test(name) && !names.some((other) => FRONT_NAME.test(other));
    const isBehind = names.some((other) => dependenciesOf(model, other).has(name));
    const mayServe = isInFront || !hasNodePort || webPortsOf(service) !== undefined;
    if (isDeclared) return isNamedFront && !isBehind && mayServe;
    if (isBehind) return isNamedFront && !isFrontImage(model, names);
    const isSameProgram = names.some((other) => isSameImage(model.services[other] ?? {}, service));
    return isNamedFront || webPortsOf(service) !== undefined || (isInFront && !isSameProgram);
  });
  const more = rivals.flatMap(([name, service]) => webServiceOf(name, service) ?? []);
  const guess = guessFrom(model, [...best, ...more]);
  return {
    ...guess,
    isCertain: guess.isCertain && rivals.length === 0,
    isIncomplete: more.length < rivals.length,
  };
}

const isFrontImage = ({ services }: ProjectModel, names: readonly string[]): boolean =>
  names.some((name) => describeImage(services[name]?.image).role === 'proxy');

const isSameImage = (one: ProjectService, other: ProjectService): boolean =>
  one.image === other.image && joinedText(one.build) === joinedText(other.build);

function guessFrom(model: ProjectModel, services: readonly WebService[]): UpstreamGuess {
  const candidates = services
    .toSorted((a, b) => likelihoodOf(model, b) - likelihoodOf(model, a) || (a.name < b.name ? -1 : 1))
    .flatMap(({ name, ports }) => ports.map((port) => ({ service: name, port })));
  return { candidates, isCertain: candidates.length === 1 };
}

/** Returns a score that only orders the candidates of a question. */
function likelihoodOf(model: ProjectModel, { name, ports }: WebService): number {
  const { role, port: usual } = describeImage(model.services[name]?.image);
  const scores = [
    { proxy: 6, app: usual ? 2 : 0, backing: -6, tool: -9, store: -9 }[role],
    FRONT_NAME.test(name) ? 4 : 0,
    BACK_NAME.test(name) ? -3 : 0,
    Math.min(dependenciesOf(model, name).size, 3),
    ports.includes(80) || ports.includes(3000) ? 1 : 0,
  ];
  return scores.reduce((sum, score) => sum + score);
}
