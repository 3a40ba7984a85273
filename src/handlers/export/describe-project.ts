import { posix } from 'node:path';
import { appNetworkOf } from '../../access/people.ts';
import type { ProjectModel } from '../../app/compose/model.ts';
import { effectiveSettingsOf } from '../../app/description/describe.ts';
import { accessOf } from '../../app/entrances/access.ts';
import { listEntrances } from '../../app/entrances/list.ts';
import { dockerfileOf, imageConfigSchema } from '../../app/export/dockerfile.ts';
import type { ExportedProject, ExportedService } from '../../app/export/project.ts';
import { projectOf } from '../../app/identity.ts';
import { userSettingsOf } from '../../app/model.ts';
import { deployDirectory } from '../../app/record.ts';
import { splitVariableName } from '../../app/settings/service-variables.ts';
import { summaryOf } from '../../app/settings/summary.ts';
import { appStateOf } from '../../cluster/app-state.ts';
import { type AppRecords, type ExistingRecord, findApp, loadRecords } from '../../cluster/records.ts';
import { loadReleases } from '../../cluster/releases.ts';
import { registrySettingKey } from '../../config/cluster-keys.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import { formatEnvFile } from '../../docker/compose/settings/env-texts.ts';
import type { Engine } from '../../docker/engine.ts';
import type { EngineContext } from '../../engine/context.ts';
import { runCommand } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { loadSettingsDocument } from '../config/index.ts';
import type { AppVariables, Vault } from '../secrets/index.ts';

export interface ProjectDeps extends Pick<EngineContext, 'kv' | 'deployRoot'> {
  docker: Pick<Engine, 'containers' | 'image'>;
  compose: Pick<Compose, 'source'>;
  variables: Pick<AppVariables, 'values'>;
  vault: Pick<Vault, 'find' | 'open'>;
}

/** Handles `DescribeProject` on the app's master. */
export function describeProjectHandler(deps: ProjectDeps): RpcHandlers['Peer']['DescribeProject'] {
  return async ({ app }, { signal }) => ({
    project: Buffer.from(JSON.stringify(await describeProjectOf(deps, app, signal))),
  });
}

/** Errors: `refused` for an app without settings. */
export async function describeProjectOf(
  deps: ProjectDeps,
  app: string,
  signal: AbortSignal,
): Promise<ExportedProject> {
  const records = await loadRecords(deps.kv, signal);
  const existing = findApp(records, app);
  const { record } = existing;
  const settings = userSettingsOf(record);
  const source =
    settings &&
    (await deps.compose.source(deployDirectory(deps.deployRoot, app, record), projectOf(app), { signal }));
  if (!source)
    throw new CoveyError('refused', `Cannot export ${app}, because \`covey up\` did not create it.`, {
      hint: `Run \`covey app adopt ${app}\` to convert it with its data.`,
    });
  const { scan, envFiles, model } = source;
  const { paths = [], ports = [], sites = [], siteLabels = [] } = summaryOf(model) ?? {};
  const state = appStateOf(existing, records.readable);
  const { variables: _, 'env-files': __, ...effective } = effectiveSettingsOf(state);
  return {
    app,
    deployId: record.deploy_id ?? '',
    path: settings.path,
    directory: posix.normalize(scan.directory),
    composeFiles: scan.composeFiles,
    profiles: scan.profiles,
    envFiles: Object.fromEntries([...envFiles].map(([file, composed]) => [file, formatEnvFile(composed)])),
    values: Object.fromEntries(scan.values),
    services: await describeServices(deps, existing, model, signal),
    secrets: await loadSecrets(deps, existing, model, signal),
    externalNetworks: Object.entries(model.networks ?? {}).flatMap(([key, network]) =>
      isDeclared(model, app, key) && network?.external ? key : [],
    ),
    volumes: record.volumes,
    summary: { paths, ports, sites, siteLabels },
    entrances: listEntrances(accessOf(record), []),
    links: linksOf(existing, records),
    settings: effective,
  };
}

/** Returns false for the network that covey adds for its proxies. */
const isDeclared = ({ networks }: ProjectModel, app: string, key: string): boolean =>
  networks?.[key]?.name !== appNetworkOf(projectOf(app));

function linksOf(client: ExistingRecord, { readable }: AppRecords): ExportedProject['links'] {
  const { targetOf } = appStateOf(client, readable);
  return (client.record.links ?? []).flatMap((link) => {
    const target = targetOf(link);
    if (!target) return [];
    const isClient = ({ name, record }: ExistingRecord) =>
      name !== client.name &&
      !record.trial &&
      record.links?.some((each) => targetOf(each)?.name === target.name);
    const isOpen = listEntrances(accessOf(target.record), []).some(
      ({ clients }) => clients === 'anyone' || clients === 'apps',
    );
    const isExclusive = !isOpen && !readable.some(isClient) && target.record.owner === client.record.owner;
    return { target: target.name, service: link.service, host: link.host, isExclusive };
  });
}

async function loadSecrets(
  { vault }: ProjectDeps,
  { name: app, record: { owner } }: ExistingRecord,
  model: ProjectModel,
  signal: AbortSignal,
): Promise<Record<string, string>> {
  const secrets: Record<string, string> = {};
  for (const [key, secret] of Object.entries(model.secrets ?? {})) {
    const id = { app, owner, name: secret?.name ?? key };
    const stored = secret?.external ? await vault.find(id, signal) : undefined;
    if (stored) secrets[key] = (await vault.open(id, stored, signal)).toString('base64');
  }
  return secrets;
}

async function describeServices(
  deps: ProjectDeps,
  { name: app, record }: ExistingRecord,
  model: ProjectModel,
  signal: AbortSignal,
): Promise<Record<string, ExportedService>> {
  const variables = await deps.variables.values(
    { app, owner: record.owner },
    record.settings?.variables,
    signal,
  );
  const containers = await deps.docker.containers({ project: projectOf(app), signal });
  const { settings = {} } = (await loadSettingsDocument(deps.kv, signal)) ?? {};
  const releases = await loadReleases(deps.kv, app, signal);
  const services: Record<string, ExportedService> = {};
  for (const [name, service] of Object.entries(model.services)) {
    const container = containers.find((each) => each.service === name && !each.oneOff);
    const image = await deps.docker.image(
      container?.imageId ?? service.image ?? `${projectOf(app)}-${name}`,
      { signal },
    );
    const isBuilt = Boolean(service.build);
    // An image that came from another node has no digest there.
    const wasPulled =
      image?.digests?.length ||
      releases.some(({ images }) => Object.values(images.origins?.[image?.id ?? ''] ?? {}).some(Boolean));
    const isPullable = !isBuilt && wasPulled && !needsLogin(service.image ?? '', settings);
    const networks = Object.keys(service.networks ?? {}).filter((key) => isDeclared(model, app, key));
    services[name] = {
      ...(image &&
        !isPullable && {
          image: { id: image.id, dockerfile: await readDockerfile(image.id, signal), isBuilt },
        }),
      networks: service.network_mode || networks.length > 0 ? networks : ['default'],
      variables: Object.fromEntries(
        variables.flatMap(({ name: full, value }) => {
          const variable = splitVariableName(full);
          return variable.service === name ? [[variable.name, value]] : [];
        }),
      ),
      mounts: (service.volumes ?? []).map(
        ({ target, read_only: isReadOnly }) => `${target}${isReadOnly ? ':ro' : ''}`,
      ),
    };
  }
  return services;
}

/** The other machine does not have the cluster's logins. Docker's official images are public. */
function needsLogin(image: string, settings: object): boolean {
  const [first = '', ...rest] = image.split('/');
  const host = /[.:]|^localhost$/.test(first) ? first : 'docker.io';
  return rest.length > 0 && registrySettingKey(host) in settings;
}

async function readDockerfile(image: string, signal: AbortSignal): Promise<string> {
  const { stdout } = await runCommand('docker', ['image', 'inspect', '--format', '{{json .Config}}', image], {
    signal,
  });
  return dockerfileOf(imageConfigSchema.parse(JSON.parse(stdout)));
}
