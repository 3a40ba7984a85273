import { join, posix } from 'node:path';
import { domainAddress, parseDomain } from '../../../app/settings/domain.ts';
import { parseUploadOrigins, type UploadOrigin } from '../../../app/settings/upload-origin.ts';
import type { SettingsReply__Output as SettingsReply } from '../../../generated/covey/v1/SettingsReply.ts';
import { redactUrl } from '../../../git/names.ts';
import { pathExists } from '../../../lib/files.ts';
import { clusterMethods } from '../../../rpc/proto.ts';
import type { CliSession } from '../../session.ts';
import type { DirectoryAnalysis } from '../analyze.ts';
import type { DirectoryToDeploy } from '../source.ts';
import { currentRepository, type UpTarget } from '../target.ts';
import { compareOrigins, type DomainRelation, type KnownOrigin } from './compare-origins.ts';
import { findFileEvidence } from './file-evidence.ts';
import { comparableRepository, hasCommit } from './local-origin.ts';
import { readFileVersions, similarityOf } from './running-files.ts';
import { compareVariables } from './site-variables.ts';

interface DirectoryDeploy {
  source: DirectoryToDeploy;
  target: UpTarget;
  analysis: DirectoryAnalysis;
  origin: UploadOrigin;
}

export const storedOriginsOf = (stored: SettingsReply | undefined): UploadOrigin[] =>
  parseUploadOrigins(stored?.source?.origins ?? []);

/** Returns a sentence if an existing app has another kind of source, or other services. */
export async function describeOtherSource(
  session: CliSession,
  { target, analysis }: Pick<DirectoryDeploy, 'target' | 'analysis'>,
): Promise<string | undefined> {
  const { name, existing } = target;
  if (existing === undefined) return undefined;
  const { repo = '' } = currentRepository(target) ?? {};
  // A pushed repository came from a local directory too.
  if (repo !== '' && !repo.startsWith('covey:')) return `${name} runs the repository ${redactUrl(repo)}.`;
  const path = existing.stored.project?.path ?? '';
  if (path !== analysis.settings.path) return `${name} runs the project in ./${path} of its source.`;
  const running = await runningServicesOf(session, name);
  const isRelated = running.length === 0 || servicesOf(analysis).some((each) => running.includes(each));
  return isRelated
    ? undefined
    : `${name} has no service in common with this directory: it runs ${running.join(', ')}.`;
}

/** Returns a sentence if an existing app may have come from another project's directory. */
export async function describeOtherOrigin(
  session: CliSession,
  deploy: DirectoryDeploy,
): Promise<string | undefined> {
  const { name, existing } = deploy.target;
  if (existing === undefined) return undefined;
  const { stored, app } = existing;
  const domains = relateDomains(deploy, stored);
  const serving = stored.urls.length === 0 ? '' : ` It serves ${stored.urls.join(', ')}.`;
  if (await selectsOtherFiles(deploy, stored, domains))
    return `${name} runs ${stored.project?.files.join(', ') || 'the default compose file'}.${serving}`;
  const origins = storedOriginsOf(stored);
  const [latest] = origins;
  const variables = await compareVariables(session, name, deploy.analysis.variables);
  const otherValues = (names: string[]) =>
    names.length === 0 ? '' : ` It has other values for ${names.join(', ')}.`;
  if (latest !== undefined) {
    const known = await Promise.all(origins.map((origin) => inspectOrigin(deploy, origin, session.signal)));
    const verdict = compareOrigins(deploy.origin, known, { domains, variables });
    if (verdict === 'same') return undefined;
    if (verdict === 'other')
      return `${name} was deployed from ${placeOf(latest)}.${otherValues(variables.changed)}${serving}`;
  }
  // In one workspace, a job may change the domain of its app.
  if (domains === 'other' && !latest?.machine)
    return `${name} has none of the domains that this deploy names.${serving}`;
  if (domains !== 'same' && variables.identifying.length > 0)
    return `${name} has other values for ${variables.identifying.join(', ')}.${serving}`;
  // An adopted app still has the URL from which it was first deployed.
  const { remote } = deploy.origin;
  if (!latest && remote && /^(?!covey:)./.test(app.repo) && comparableRepository(app.repo) !== remote)
    return `${name} came from the repository ${redactUrl(app.repo)}.${serving}`;
  const difference = await describeOtherContent(session, deploy, { stored, domains });
  return difference && `${difference}${serving}`;
}

/** One directory can hold several projects, each with its own compose file. */
async function selectsOtherFiles(
  { source, analysis: { settings } }: DirectoryDeploy,
  stored: SettingsReply,
  domains: DomainRelation,
): Promise<boolean> {
  const [before, after] = [stored.project?.files[0], settings.files[0]];
  if (before === after || domains === 'same') return false;
  if (before === undefined || after === undefined) return domains === 'other';
  return !settings.files.includes(before) && (await pathExists(join(source.root, settings.path, before)));
}

function placeOf({ host, directory, remote }: UploadOrigin): string {
  return `${directory || 'another directory'} on ${host}${remote === '' ? '' : `, a clone of ${remote}`}`;
}

const servicesOf = ({ result }: DirectoryAnalysis): string[] =>
  (result.summary?.services ?? []).map(({ name }) => name);

async function runningServicesOf({ connection, signal }: CliSession, app: string): Promise<string[]> {
  const { containers } = await connection.call(clusterMethods.App, { app }, { signal });
  return [...new Set(containers.map(({ service }) => service))];
}

/** Compares the domains of the flags, or else those of the compose file, with the app's. */
function relateDomains({ source, analysis }: DirectoryDeploy, stored: SettingsReply): DomainRelation {
  const addressOfUrl = (url: string) => url.replace(/^\w+:\/\/|\/$/g, '');
  const addressesOf = (domains: readonly string[]) => domains.map((each) => domainAddress(parseDomain(each)));
  const settled = [...addressesOf(stored.domains), stored.defaultDomain];
  const served = stored.urls.map(addressOfUrl);
  const sites = analysis.isGuess ? [] : (analysis.result.summary?.sites ?? []);
  const declared = sites.map(({ url }) => addressOfUrl(url)).filter((each) => !settled.includes(each));
  // Only the cluster may have the variable that a declared domain is made of.
  const isKnown = !analysis.variables.isIncomplete;
  const named = source.flags.domain ? addressesOf(source.flags.domain) : isKnown ? declared : [];
  if (named.length === 0) return 'not-named';
  // A domain in the compose file is copied with it, so only a flag identifies the app.
  if (named.some((each) => served.includes(each))) return source.flags.domain ? 'same' : 'not-named';
  return served.some((each) => each !== stored.defaultDomain) ? 'other' : 'first';
}

async function inspectOrigin(
  { source: { root } }: DirectoryDeploy,
  origin: UploadOrigin,
  signal: AbortSignal,
): Promise<KnownOrigin> {
  return {
    origin,
    hasHead: await hasCommit(root, origin.head, signal),
    hasFirst: await hasCommit(root, origin.first, signal),
  };
}

/** Returns a sentence if the directory differs from the running release by more than a usual change. */
async function describeOtherContent(
  session: CliSession,
  { source: { root }, target: { name: app }, analysis, origin }: DirectoryDeploy,
  { stored, domains }: { stored: SettingsReply; domains: DomainRelation },
): Promise<string | undefined> {
  const { path, files } = analysis.settings;
  const composeFiles = files.map((file) => posix.join(path, file));
  const versions = await readFileVersions(session, { app, root, path });
  const { containers, releases } = await session.connection.call(
    clusterMethods.App,
    { app },
    { signal: session.signal },
  );
  const uploadedAt = releases.find(({ commit }) => commit === stored.source?.upload)?.deployedAt ?? 0;
  const evidence =
    domains === 'same'
      ? undefined
      : await findFileEvidence(versions, { root, composeFiles, origin, uploadedAt });
  if (evidence !== undefined) return evidence;
  // A build may replace all files of a subdirectory.
  const similarity = similarityOf(versions.filter(({ file }) => posix.dirname(file) === (path || '.')));
  if (similarity.files > 0.5) return undefined;
  const running = new Set(containers.map(({ service }) => service));
  const services = servicesOf(analysis);
  const hasOtherServices =
    running.size > 0 && (running.size !== services.length || services.some((each) => !running.has(each)));
  const volumes = (analysis.result.summary?.paths ?? []).map(({ volume }) => volume);
  const dropsVolume = !analysis.isGuess && stored.volumes.some((each) => !volumes.includes(each));
  return similarity.lines < 0.5 || hasOtherServices || dropsVolume
    ? `The files of ${app} differ widely from those in this directory.`
    : undefined;
}
