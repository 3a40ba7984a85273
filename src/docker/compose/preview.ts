import { posix } from 'node:path';
import { z } from 'zod';
import { appNetworkOf, CLUSTER_NETWORK } from '../../access/people.ts';
import type { CheckedKey } from '../../app/compose/keys.ts';
import type { ProjectModel } from '../../app/compose/model.ts';
import { mapModelStrings } from '../../app/definition/model-text.ts';
import {
  generatedRoutesOf,
  hostSitePortsOf,
  ROUTES_KEY,
  writtenRoutesOf,
} from '../../app/definition/service-routes.ts';
import { ORIGINAL_VOLUME_LABEL } from '../../app/preview.ts';
import { isProxyNetwork, joinProxyNetwork } from '../../app/proxy-networks.ts';
import { joinDefaultNetwork } from '../../app/settings/routes/networks.ts';
import { type AppSummary, SUMMARY_KEY, summaryOf } from '../../app/settings/summary.ts';
import { pathExists, readIfExists, writeIfChanged } from '../../lib/files.ts';
import { mentionedPortsIn } from '../../render/haproxy/confinement.ts';
import { PREVIEW_NOTES, type PreviewNotes } from '../preview/model.ts';
import { hostReplacer, withoutLiveNames } from '../preview/names.ts';
import { withOneInternalNetwork } from '../preview/offline.ts';
import {
  allowKey,
  allowList,
  copyRulesAt,
  forEachValue,
  type KeyRule,
  omitKey,
  omitWithWarning,
} from '../preview/rules.ts';
import { isolatedServiceRule, sourceFileRule } from '../preview/service-rules.ts';

/** Host name of the app -> the host name that replaces it in the preview. */
type PreviewHosts = Readonly<Record<string, string>>;

/** The marker is inside `.git`, where no commit can create a file. */
const MARKER_FILE = '.git/covey-trial.json';

/** This empty file exists if the preview has no outbound network. */
const OFFLINE_MARKER_FILE = '.git/covey-offline';

/** This empty file exists if the preview is a kept rehearsal. */
const REHEARSAL_MARKER_FILE = '.git/covey-rehearsal';

interface PreviewMarker {
  hosts: PreviewHosts;
  offline?: boolean | undefined;
  isRehearsal?: boolean | undefined;
}

/** Marks a release directory, so that its compose model is loaded as a preview from now on. */
export async function markAsPreview(
  dir: string,
  hosts: PreviewHosts,
  { offline, isRehearsal }: Omit<PreviewMarker, 'hosts'> = {},
): Promise<void> {
  if (isRehearsal) await writeIfChanged(posix.join(dir, REHEARSAL_MARKER_FILE), '', { sync: true });
  if (offline) await writeIfChanged(posix.join(dir, OFFLINE_MARKER_FILE), '', { sync: true });
  await writeIfChanged(posix.join(dir, MARKER_FILE), `${JSON.stringify(hosts)}\n`, { sync: true });
}

/** Returns undefined if the release is not a preview. */
export async function readPreviewMarker(dir: string): Promise<PreviewMarker | undefined> {
  const text = await readIfExists(posix.join(dir, MARKER_FILE));
  if (text === undefined) return undefined;
  const hosts = z.record(z.string(), z.string()).parse(JSON.parse(text));
  return {
    hosts,
    offline: await pathExists(posix.join(dir, OFFLINE_MARKER_FILE)),
    isRehearsal: await pathExists(posix.join(dir, REHEARSAL_MARKER_FILE)),
  };
}

/**
 * Returns the compose model of a preview: the app's model with its own domains, volumes and
 * networks, and without cron jobs or backups. Every key passes an allow list. A key that cannot be
 * isolated is left out and reported under `PREVIEW_NOTES`, where `checkPreview` finds it.
 */
export function toPreviewModel(
  appModel: ProjectModel,
  { hosts, offline, isRehearsal, project, dir }: PreviewMarker & { project: string; dir: string },
): ProjectModel {
  const declared = withoutHostSites(appModel, project);
  const { model, names } = withoutLiveNames(declared);
  const replaceHosts = hostReplacer(hosts);
  const rename: KeyRule = (value) => mapModelStrings(value, replaceHosts);
  const paths = { dir, written: writtenPaths(declared) };
  const fileChecks = { file: sourceFileRule(paths) };
  const checks: Record<CheckedKey<'', 'copy'>, KeyRule> = {
    services: forEachValue(isolatedServiceRule(paths, rename)),
    networks: forEachValue(allowList(copyRulesAt('networks.*', {}, rename))),
    volumes: forEachValue(allowList(copyRulesAt('volumes.*', { driver_opts: volumeOptions }, rename))),
    secrets: forEachValue(allowList(copyRulesAt('secrets.*', fileChecks, rename))),
    configs: forEachValue(allowList(copyRulesAt('configs.*', fileChecks, rename))),
  };
  const rule = allowList({
    ...copyRulesAt('', checks, rename),
    [ROUTES_KEY]: forEachValue(
      allowList({
        CADDYFILE: rename,
        sites: rename,
        HAPROXY: omitKey,
        ports: omitKey,
        hostPorts: omitKey,
        ignored: allowKey,
        alias: allowKey,
      }),
    ),
    [SUMMARY_KEY]: () => previewSummary(summaryOf(declared), replaceHosts),
  });
  const report = { warnings: [], refusals: [] };
  const use = isRehearsal ? 'copy' : 'preview';
  const isolated = rule(model, { ...report, use, path: '' }) as ProjectModel;
  for (const { environment } of Object.values(isolated.services)) delete environment?.HAPROXY;
  const liveNames = Object.values(declared.services).flatMap(({ container_name: name }) => name ?? []);
  for (const kind of ['networks', 'volumes'] as const) {
    const resources = isolated[kind] ?? {};
    for (const [key, resource] of Object.entries(resources)) {
      const name = `${project}_${key}`;
      const liveName = declared[kind]?.[key]?.name ?? name;
      const isShared = kind === 'networks' && isProxyNetwork(declared, key);
      // Pinning replaces the shared network: see `withPreviewNetwork`.
      const proxyNetwork = liveName === appNetworkOf(project) && !offline ? liveName : CLUSTER_NETWORK;
      resources[key] = isShared ? { name: proxyNetwork, external: true } : { ...resource, name };
      if (isShared || liveName === name) continue;
      liveNames.push(liveName);
      if (kind === 'volumes' && isRehearsal)
        resources[key] = {
          ...resource,
          name,
          labels: { ...resource?.labels, [ORIGINAL_VOLUME_LABEL]: liveName },
        };
    }
  }
  const notes: PreviewNotes = {
    ...report,
    domains: Object.values(hosts),
    names,
    liveNames,
    ports: openPorts(declared),
  };
  const { rehearsal } = Object(declared['x-covey']);
  return {
    ...(offline ? withOneInternalNetwork(isolated, project) : isolated),
    'x-covey': { backup: { every: 'off' }, ...(rehearsal && { rehearsal }) },
    [PREVIEW_NOTES]: notes,
  };
}

/** Moves the services with a domain off the host network, where their ports belong to the live app. */
function withoutHostSites(declared: ProjectModel, project: string): ProjectModel {
  const names = Object.keys(declared.services).filter((name) => hostSitePortsOf(declared, name).length > 0);
  if (names.length === 0) return declared;
  const model = structuredClone(declared);
  for (const [name, service] of Object.entries(model.services)) {
    if (!names.includes(name)) continue;
    joinDefaultNetwork(model, service, project);
    joinProxyNetwork(model, service, { project, settings: {} });
  }
  return model;
}

/** A preview has its own domains, and opens no ports. */
function previewSummary(
  summary: AppSummary | undefined,
  replaceHosts: (text: string) => string,
): AppSummary | undefined {
  return (
    summary && {
      ...summary,
      sites: summary.sites.map((site) => ({ ...site, url: replaceHosts(site.url) })),
      ports: summary.ports.map((port) => (port.reach === 'site' ? port : { ...port, reach: 'closed' })),
      warnings: summary.warnings?.filter(({ subject }) => !/:[\d-]+\/(tcp|udp|sctp)$/.test(subject ?? '')),
    }
  );
}

/** Options can name the storage behind a volume: a directory, an NFS export, a bucket. */
const volumeOptions: KeyRule = (value, context) => {
  const options = z.record(z.string(), z.unknown()).parse(value ?? {});
  const isOwn = options.type === 'tmpfs' || Object.keys(options).every((key) => key === 'copyonwrite');
  return isOwn ? value : omitWithWarning('it gets an empty volume of its own')(value, context);
};

/** Host paths that the live app writes to, by a bind mount or by a volume's `device`. */
function writtenPaths({ services, volumes }: ProjectModel): string[] {
  const mounts = Object.values(services).flatMap((service) => service.volumes ?? []);
  return [
    ...mounts.map(({ type, source, read_only: readOnly }) => type === 'bind' && !readOnly && source),
    ...Object.values(volumes ?? {}).map((volume) => volume?.driver_opts?.device),
  ].flatMap((path) => (typeof path === 'string' && path.startsWith('/') ? [posix.normalize(path)] : []));
}

/** Ports that containers can reach on the nodes: published ones, those of host sites, and HAPROXY's. */
function openPorts(model: ProjectModel): PreviewNotes['ports'] {
  return Object.entries(model.services).flatMap(([service, { ports }]) => {
    const published = (ports ?? []).filter(({ host_ip: address }) => !/^(127\.|::1$)/.test(address ?? ''));
    const ranges = [
      ...published.map((port) => `${port.published}`),
      ...hostSitePortsOf(model, service).map(String),
      ...(generatedRoutesOf(model)[service]?.ports ?? []).map((port) => `${port.published}`),
      ...mentionedPortsIn(writtenRoutesOf(model, service, 'HAPROXY') ?? ''),
    ];
    return ranges.flatMap((range) => {
      const [, from, to = from] = /^(\d+)(?:-(\d+))?$/.exec(range) ?? [];
      return from === undefined ? [] : [{ service, from: Number(from), to: Number(to) }];
    });
  });
}
