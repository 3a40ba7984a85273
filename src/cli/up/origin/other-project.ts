import { join } from 'node:path';
import { domainAddress, parseDomain } from '../../../app/settings/domain.ts';
import { parseUploadOrigins, type UploadOrigin } from '../../../app/settings/upload-origin.ts';
import { isInPeerImage } from '../../../config/cli-environment.ts';
import type { SettingsReply__Output as SettingsReply } from '../../../generated/covey/v1/SettingsReply.ts';
import { redactUrl } from '../../../git/names.ts';
import { pathExists } from '../../../lib/files.ts';
import { clusterMethods } from '../../../rpc/proto.ts';
import type { CliSession } from '../../session.ts';
import type { DirectoryAnalysis } from '../analyze.ts';
import type { DirectoryToDeploy } from '../source.ts';
import { currentRepository, type UpTarget } from '../target.ts';
import { toBytePath } from '../upload/byte-path.ts';
import { readSourceText } from '../upload/read-source.ts';
import { compareOrigins, type DomainRelation, isSameMachine, type KnownOrigin } from './compare-origins.ts';
import { hasCommit } from './local-origin.ts';
import { compareWithRelease } from './running-files.ts';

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
  const { stored } = existing;
  const domains = relateDomains(deploy, stored);
  const serving = stored.urls.length === 0 ? '' : ` It serves ${stored.urls.join(', ')}.`;
  if (await selectsOtherFiles(deploy, stored, domains))
    return `${name} runs ${stored.project?.files.join(', ') || 'the default compose file'}.${serving}`;
  const origins = storedOriginsOf(stored);
  const [latest] = origins;
  if (latest === undefined && domains === 'other')
    return `${name} has none of the domains that this deploy names.${serving}`;
  if (latest !== undefined) {
    const known = await Promise.all(origins.map((origin) => inspectOrigin(deploy, origin, session.signal)));
    const verdict = compareOrigins(deploy.origin, known, domains);
    if (verdict === 'same') return undefined;
    if (verdict === 'other') return `${name} was deployed from ${placeOf(latest)}.${serving}`;
  }
  if (!(await hasOtherContent(session, deploy, stored))) return undefined;
  return `The files of ${name} differ widely from those in this directory.${serving}`;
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
  { source: { root }, analysis, origin: local }: DirectoryDeploy,
  origin: UploadOrigin,
  signal: AbortSignal,
): Promise<KnownOrigin> {
  const isReadable = isSameMachine(local, origin) && origin.directory !== '' && !isInPeerImage();
  const comparisons = await Promise.all(
    analysis.variables.files.map(async (file) => {
      const ours = await readCredentials(root, file);
      const theirs = isReadable ? await readCredentials(origin.directory, file) : undefined;
      if (!ours) return 'same';
      return theirs === undefined ? 'unknown' : ours === theirs ? 'same' : 'different';
    }),
  );
  return {
    origin,
    hasHead: await hasCommit(root, origin.head, signal),
    hasFirst: await hasCommit(root, origin.first, signal),
    credentials: (['different', 'unknown'] as const).find((each) => comparisons.includes(each)) ?? 'same',
  };
}

/** The variables that differ between two sites, but not between two deploys of one site. */
const IDENTIFYING_LINE = /^[^#=\n]*(pass|secret|domain|host|url)[^=\n]*=.*/gim;

/** Returns undefined if the file is missing. The values are never stored, not even as a digest. */
async function readCredentials(root: string, file: string): Promise<string | undefined> {
  const text = await readSourceText(root, toBytePath(file));
  return text && (text.match(IDENTIFYING_LINE) ?? []).sort().join('\n');
}

/** Whether the directory differs from the running release by more than a usual change. */
async function hasOtherContent(
  session: CliSession,
  { source, target, analysis }: DirectoryDeploy,
  stored: SettingsReply,
): Promise<boolean> {
  const project = { app: target.name, root: source.root, path: analysis.settings.path };
  const similarity = await compareWithRelease(session, project);
  if (similarity === undefined || similarity.files > 0.5) return false;
  const running = await runningServicesOf(session, target.name);
  const services = servicesOf(analysis);
  const hasOtherServices =
    running.length > 0 &&
    (running.length !== services.length || running.some((each) => !services.includes(each)));
  const volumes = (analysis.result.summary?.paths ?? []).map(({ volume }) => volume);
  const dropsVolume = !analysis.isGuess && stored.volumes.some((each) => !volumes.includes(each));
  return similarity.lines < 0.5 || hasOtherServices || dropsVolume;
}
