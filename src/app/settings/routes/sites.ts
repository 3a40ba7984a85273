import { asCoveyError } from '../../../lib/errors.ts';
import type { Problem } from '../../../lib/problem.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { ProjectModel } from '../../compose/model.ts';
import { domainAddress, formatDomain, parseDomain } from '../domain.ts';
import type { DomainSetting } from '../settings.ts';
import type { SettingsQuestion } from '../summary.ts';
import {
  guessLonePort,
  guessPort,
  guessUpstream,
  possibleSiteServices,
  type UpstreamCandidate,
  type UpstreamGuess,
  withoutTakenUpstreams,
} from './candidates.ts';
import { isStartedService, networkOwnerOf, startedServices } from './services.ts';
import { listeningPortsOf, targetOfHostPort } from './web-ports.ts';

/** A domain with its upstream. */
export interface ResolvedSite extends UpstreamCandidate {
  host: string;
  path: string;
  /** The service whose container receives the requests. It differs with `network_mode: service:`. */
  via: string;
}

export interface SiteResolution {
  sites: ResolvedSite[];
  questions: SettingsQuestion[];
  problems: string[];
  warnings: Problem[];
}

/** A question lists at most this many candidates. */
const MAX_CANDIDATES = 10;

/** Finds the upstream of each domain. If two domains have the same address, the first one applies. */
export function resolveSites(model: ProjectModel, domains: readonly DomainSetting[]): SiteResolution {
  const result: SiteResolution = { sites: [], questions: [], problems: [], warnings: [] };
  const byAddress = Map.groupBy(domains, (domain) => domainAddress(domain).toLowerCase());
  const distinct = [...byAddress.values()].flatMap((same) => same.slice(0, 1));
  for (const domain of distinct) {
    const address = domainAddress(domain);
    const fault = syntaxProblem(domain) ?? serviceProblem(model, domain);
    if (fault !== undefined) {
      result.problems.push(fault);
      continue;
    }
    const others = distinct.filter((other) => other !== domain && other.host === domain.host);
    const { candidates: all, isCertain } = withoutTakenUpstreams(model, guessFor(model, domain), others);
    const candidates = all.slice(0, MAX_CANDIDATES);
    const [upstream] = candidates;
    if (upstream === undefined || !isCertain) {
      if (upstream !== undefined) result.questions.push({ kind: 'upstream', domain: address, candidates });
      result.problems.push(undecidedProblem(model, domain, candidates));
      continue;
    }
    const via = networkOwnerOf(model, upstream.service);
    const site = { host: domain.host, path: domain.path, ...upstream, via };
    result.sites.push(site);
    result.warnings.push(...hostPortWarnings(model, site));
  }
  return result;
}

/** Stored settings do not all come from `parseDomain`, and their text ends up in a Caddyfile. */
function syntaxProblem(domain: DomainSetting): string | undefined {
  try {
    const { host, path } = parseDomain(formatDomain(domain));
    if (host === domain.host && path === domain.path) return undefined;
    return `The domain ${JSON.stringify(domainAddress(domain))} must be written as ${host}${path}.`;
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    if (code !== 'invalid') throw thrown;
    return message;
  }
}

function serviceProblem(model: ProjectModel, domain: DomainSetting): string | undefined {
  const { service: name } = domain;
  if (name === undefined) return undefined;
  const service = Object.hasOwn(model.services, name) ? model.services[name] : undefined;
  if (service !== undefined && isStartedService(service)) return undefined;
  const names = startedServices(model).map(([each]) => each);
  return `The domain ${domainAddress(domain)} leads to service ${name}, which the app does not run. Use one of its services (${names.join(', ')}), or enable the service's profile with \`--profile\`.`;
}

function guessFor(model: ProjectModel, domain: DomainSetting): UpstreamGuess {
  const { service, port } = domain;
  if (port === undefined) {
    const address = domainAddress(domain);
    const guess = service === undefined ? guessUpstream(model, address) : guessPort(model, service, address);
    return guess.candidates.length > 0 ? guess : guessLonePort(model, service);
  }
  const names = service === undefined ? servicesWithPort(model, port) : [service];
  return { candidates: names.map((name) => ({ service: name, port })), isCertain: names.length === 1 };
}

/** Returns the services that listen on a port. If none is known to, any of them may. */
function servicesWithPort(model: ProjectModel, port: number): string[] {
  const started = startedServices(model);
  const listening = started.filter(([, service]) => listeningPortsOf(service).includes(port));
  const publishing = started.filter(([, service]) => targetOfHostPort(service, port) !== undefined);
  const found = [listening, publishing].find((services) => services.length > 0);
  return (found ?? possibleSiteServices(model)).map(([name]) => name);
}

function undecidedProblem(
  model: ProjectModel,
  domain: DomainSetting,
  candidates: readonly UpstreamCandidate[],
): string {
  const address = domainAddress(domain);
  const flags = candidates.map(
    ({ service, port }) => `\`--domain ${shellQuote(address)}=${service}:${port}\``,
  );
  if (flags.length > 1)
    return `The domain ${address} could lead to several ports. Choose one: ${flags.join(', ')}.`;
  const names = domain.service ? [domain.service] : possibleSiteServices(model).map(([name]) => name);
  const general = `\`--domain ${shellQuote(address)}=${names.length === 1 ? names[0] : 'SERVICE'}:PORT\``;
  if (flags.length === 1)
    return `The domain ${address} could lead to several services (${names.join(', ')}). Use ${flags[0]}, or ${general} for another one.`;
  const where =
    names.length === 0 ? 'the app' : `${names.length === 1 ? 'service' : 'the services'} ${names.join(', ')}`;
  return `No web port was found in ${where} for the domain ${address}. Specify the port on which the container listens: ${general}.`;
}

/** Warns if a domain names the node's side of a port mapping, such as 8080 in `8080:80`. */
function hostPortWarnings(model: ProjectModel, site: ResolvedSite): Problem[] {
  const service = model.services[site.via] ?? {};
  const target = targetOfHostPort(service, site.port);
  if (target === undefined || listeningPortsOf(service).includes(site.port)) return [];
  const address = domainAddress(site);
  return [
    createWarning('service-unreachable', {
      subject: address,
      message: `The domain ${address} leads to port ${site.port} of service ${site.service}, but the compose file maps that node port to container port ${target}.`,
      fix: `If the container listens on ${target}, use \`--domain ${shellQuote(address)}=${site.service}:${target}\`.`,
    }),
  ];
}
