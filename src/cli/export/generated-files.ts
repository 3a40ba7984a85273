// The files that an export adds to a project, so that plain Compose runs it with its data.
import { posix } from 'node:path';
import { dump } from 'js-yaml';
import { escapeText, mapModelStrings } from '../../app/definition/model-text.ts';
import { SETTING_ROWS } from '../../app/description/table.ts';
import { type ExportLayout, isWithin, layoutOf } from '../../app/export/layout.ts';
import type { ExportedProject } from '../../app/export/project.ts';
import { type ExportedSites, exportedPortsOf, exportedSitesOf } from '../../app/export/proxy.ts';
import { formatEnvFile } from '../../docker/compose/settings/env-texts.ts';

export interface GeneratedFile {
  content: string | Buffer;
  /** True if only the owner of the export may read it. */
  isPrivate?: boolean;
}

/** An app in an export. Its paths are relative to `root`. */
export interface ExportedApp {
  project: ExportedProject;
  layout: ExportLayout;
  /** `.` for the app itself. The targets of its links are in subdirectories. */
  root: string;
}

export function placeApps(
  project: ExportedProject,
  targets: readonly ExportedProject[],
): [ExportedApp, ...ExportedApp[]] {
  const layout = layoutOf(project);
  const linked = targets.map((each) => ({
    project: each,
    layout: layoutOf(each),
    root: posix.join(layout.own, 'links', each.app),
  }));
  return [{ project, layout, root: '.' }, ...linked];
}

export const overrideFileOf = ({ project, layout }: ExportedApp, kind: 'export' | 'standalone'): string =>
  posix.join(project.directory, `compose.${kind}${layout.suffix}.yaml`);

export const imageDirectoryOf = ({ layout }: ExportedApp, service: string): string =>
  posix.join(layout.own, 'images', service);

/** Returns a path as a compose file in `directory` must spell it. */
const relativeTo = (directory: string, path: string): string =>
  posix.relative(`/${directory}`, `/${path}`).replace(/^(?!\.\.(\/|$))/, './');

/** A key with this suffix replaces the project's value instead of being merged with it. */
const REPLACES = '!override';

/** Marks a text whose `$` must reach Compose. */
const REFERENCE = '\0';

type Tree = Record<string, unknown>;

class Override {
  readonly model: Tree = {};

  /** Returns the mapping at a path, and creates it if necessary. */
  at(...keys: string[]): Tree {
    let found = this.model;
    for (const key of keys) {
      found[key] ??= {};
      found = found[key] as Tree;
    }
    return found;
  }

  format(comment: string): GeneratedFile {
    const escaped = mapModelStrings(this.model, (text) =>
      text.startsWith(REFERENCE) ? text.slice(1) : escapeText(text),
    );
    const text = dump(escaped, { lineWidth: -1, noRefs: true, skipInvalid: true });
    return { content: `# ${comment}\n${text.replace(/^( *[\w-]+)!override:/gm, `$1: ${REPLACES}`)}` };
  }
}

/** Returns the files of an app, by their paths relative to its root. `apps` starts with the main app. */
export function generateFiles(
  app: ExportedApp,
  apps: readonly [ExportedApp, ...ExportedApp[]],
): Map<string, GeneratedFile> {
  const { project, layout } = app;
  const isMain = app === apps[0];
  const files = new Map<string, GeneratedFile>();
  const values = new Map<string, string>();
  const common = new Override();
  // Compose cannot leave out a file of an included project.
  const standalone = isMain ? new Override() : common;
  const spell = (path: string) => relativeTo(project.directory, path);

  for (const { service, target, source } of layout.binds) {
    const readOnly = project.services[service]?.mounts.includes(`${target}:ro`) || undefined;
    const definition = common.at('services', service);
    definition.volumes = [
      definition.volumes ?? [],
      { type: 'bind', source: spell(source), target, read_only: readOnly },
    ].flat();
  }
  for (const [key, value] of Object.entries(project.secrets)) {
    const file = posix.join(layout.own, 'secrets', key);
    files.set(file, { content: Buffer.from(value, 'base64') });
    Object.assign(common.at('secrets', key), { external: false, file: spell(file) });
  }
  for (const [service, { image, variables }] of Object.entries(project.services)) {
    for (const [name, value] of Object.entries(variables)) {
      const stored = `${project.app}_${service}_${name}`.replace(/\W/g, '_').replace(/^(?=\d)/, '_');
      values.set(stored, value);
      common.at('services', service, 'environment')[name] = `${REFERENCE}\${${stored}}`;
    }
    if (!image) continue;
    const directory = imageDirectoryOf(app, service);
    files.set(`${directory}/Dockerfile`, { content: image.dockerfile });
    Object.assign((image.isBuilt ? standalone : common).at('services', service), {
      image: `${project.app}-${service}:${image.id.slice(7, 19)}`.toLowerCase(),
      pull_policy: 'never',
      [`build${REPLACES}`]: { context: spell(directory) },
    });
  }
  addLinks(common, app, apps);
  const sites = exportedSitesOf(isMain ? project : { ...project, entrances: [] });
  for (const [service, ports] of exportedPortsOf(project, sites.ports))
    standalone.at('services', service)[`ports${REPLACES}`] = ports;
  for (const key of project.externalNetworks) standalone.at('networks', key).external = false;
  if (sites.caddyfile) {
    files.set(posix.join(layout.own, 'Caddyfile'), { content: sites.caddyfile });
    addProxy(standalone, app, sites);
  }

  const composeFiles = [
    ...project.composeFiles,
    overrideFileOf(app, 'export'),
    overrideFileOf(app, 'standalone'),
  ];
  if (isMain) {
    common.model[`x-covey${REPLACES}`] = extensionOf(apps);
    standalone.model.name = project.app;
    files.set(
      overrideFileOf(app, 'standalone'),
      standalone.format('Replaces what covey has provided. `covey up` ignores this file.'),
    );
    values.set('COMPOSE_PATH_SEPARATOR', ':');
    values.set(
      'COMPOSE_FILE',
      composeFiles.map((file) => posix.relative(`/${project.path}`, `/${file}`)).join(':'),
    );
    const profiles = apps.flatMap((each) => each.project.profiles);
    if (profiles.length > 0) values.set('COMPOSE_PROFILES', profiles.join());
    if (project.path !== '') files.set('.env', { content: `COMPOSE_FILE=${composeFiles.join(':')}\n` });
  }
  files.set(
    overrideFileOf(app, 'export'),
    common.format(`The data and the secrets of ${project.app}, from \`covey app export\`.`),
  );
  addEnvFiles(files, app, values);
  return files;
}

function addEnvFiles(
  files: Map<string, GeneratedFile>,
  { project }: ExportedApp,
  values: ReadonlyMap<string, string>,
): void {
  const dotEnv = posix.join(project.path, '.env');
  const mounted = project.summary.paths.flatMap(({ path }) =>
    path.startsWith('.') ? posix.join(project.path, path) : [],
  );
  const text = project.envFiles[dotEnv] ?? '';
  const provided = Object.entries(project.values).filter(
    ([name]) => !text.split('\n').some((line) => line.startsWith(`${name}=`)),
  );
  const texts = {
    ...project.envFiles,
    [dotEnv]: formatEnvFile({ committed: text, values: new Map([...provided, ...values]) }),
  };
  // A container reads a mounted file as any user.
  for (const [file, content] of Object.entries(texts))
    files.set(file, { content, isPrivate: !mounted.some((path) => isWithin(path, file)) });
}

/** Puts the app and the linked services on a network on which those have the names of their links. */
function addLinks(
  override: Override,
  app: ExportedApp,
  [main, ...targets]: readonly [ExportedApp, ...ExportedApp[]],
): void {
  const links = main.project.links.filter(({ target }) =>
    targets.some(({ project }) => project.app === target),
  );
  if (links.length === 0) return;
  const network = `links${main.layout.suffix}`;
  override.at('networks', network).internal = true;
  for (const [name, { networks }] of Object.entries(app.project.services)) {
    const aliases = links.flatMap(({ target, service, host }) =>
      target === app.project.app && service === name ? host : [],
    );
    if (networks.length === 0 || (app !== main && aliases.length === 0)) continue;
    for (const key of networks) override.at('services', name, 'networks', key);
    override.at('services', name, 'networks')[network] =
      app === main ? {} : { aliases: [...new Set(aliases)] };
  }
  if (app !== main) return;
  override.model.include = targets.map((target) => {
    const spell = (path: string) => relativeTo(main.project.directory, posix.join(target.root, path));
    return {
      path: [...target.project.composeFiles, overrideFileOf(target, 'export')].map(spell),
      project_directory: spell(target.project.directory),
      env_file: spell(posix.join(target.project.path, '.env')),
    };
  });
}

function addProxy(
  override: Override,
  { project, layout }: ExportedApp,
  { ports, services }: ExportedSites,
): void {
  override.at('services')['export-proxy'] = {
    image: 'caddy:2',
    restart: 'unless-stopped',
    command: ['caddy', 'run', '--config', '/etc/caddy/Caddyfile'],
    environment: { CADDY_OPTIONS: `${REFERENCE}\${CADDY_OPTIONS:-}` },
    ports,
    networks: [
      ...new Set(['default', ...services.flatMap((name) => project.services[name]?.networks ?? [])]),
    ],
    volumes: [
      `${relativeTo(project.directory, layout.own)}/Caddyfile:/etc/caddy/Caddyfile:ro`,
      'export-proxy:/data',
    ],
  };
  override.at('volumes', 'export-proxy');
}

/** These settings depend on the cluster or on a repository. */
const LEFT_SETTINGS: readonly string[] = ['master', 'replica', 'follow', 'links', 'shared'];

/** Returns the `x-covey` with which `covey up` brings the app back. */
function extensionOf([main, ...targets]: readonly [ExportedApp, ...ExportedApp[]]): object {
  const { app, path, settings, summary, links } = main.project;
  const kept = SETTING_ROWS.filter(({ key, compose }) => compose && !LEFT_SETTINGS.includes(key));
  const isIncluded = (link: string) => targets.some(({ project }) => link.startsWith(`${project.app}:`));
  const lists = {
    domains: summary.sites.map(
      ({ url, service, port }) => `${url.replace(/^\w+:\/\//, '')}=${service}:${port}`,
    ),
    data: [main, ...targets].flatMap(({ layout, root }) =>
      layout.dataPaths.map((each) => relativeTo(path, posix.join(root, each))),
    ),
    links: links.length > 0 ? settings.links?.filter((link) => !isIncluded(link)) : [],
  };
  const entries = Object.entries({
    ...Object.fromEntries(kept.map(({ key }) => [key, settings[key]])),
    ...lists,
  });
  return {
    name: app,
    ...Object.fromEntries(entries.filter(([, value]) => !Array.isArray(value) || value.length > 0)),
  };
}
