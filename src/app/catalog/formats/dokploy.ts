// Dokploy's format: blueprints/NAME/ has docker-compose.yml, template.toml and meta.json.
import { posix } from 'node:path';
import { asObject, isJsonObject, type JsonObject, objectsIn, stringsIn } from '../../../lib/json.ts';
import { mapModelStrings } from '../../definition/model-text.ts';
import { assembleProject, isMountedFile, mountedPath, withMountSource } from '../assemble.ts';
import {
  type ComposeDocument,
  environmentOf,
  itemsOf,
  parseComposeDocument,
  parseMount,
} from '../compose-document.ts';
import { createExpander, defaultOf, overridable, substitute } from '../expressions.ts';
import { joinDefaultNetwork } from '../services.ts';
import { type CatalogFormat, requiredText, templateError, textOfFile } from '../template.ts';
import { parseDokployToml } from './dokploy-toml.ts';
import { createDokployValues, type DokployValues } from './dokploy-values.ts';

/** The network of Dokploy's proxy. covey connects the services of sites to its own. */
const PROXY_NETWORK = 'dokploy-network';

export const dokployFormat: CatalogFormat = {
  locate: (paths) =>
    paths.flatMap((path) => {
      const [, name] = /^blueprints\/([^/]+)\/template\.toml$/.exec(path) ?? [];
      const files = ['template.toml', 'docker-compose.yml', 'meta.json'];
      return name === undefined ? [] : [{ name, directory: posix.dirname(path), paths: files }];
    }),

  describe({ name, directory }, files) {
    const {
      name: title = name,
      description = '',
      tags,
      links,
      logo,
    } = parseMeta(textOfFile(files, 'meta.json'));
    const { website, github, docs } = asObject(links);
    return {
      title: String(title),
      description: String(description),
      tags: stringsIn(tags),
      website: stringsIn([website, github, docs]).find(Boolean) ?? '',
      logo: typeof logo === 'string' && !logo.includes('/') ? `${directory}/${logo}` : undefined,
    };
  },

  convert(_name, files) {
    const { variables, config } = parseDokployToml(requiredText(files, 'template.toml'));
    const { env, domains, mounts } = asObject(config);
    const written = parseComposeDocument('docker-compose.yml', requiredText(files, 'docker-compose.yml'));
    const expander = createExpander();
    const routed = objectsIn(itemsOf(domains)).filter(({ serviceName }) => serviceName);
    const values = createDokployValues(
      { variables: asObject(variables), env, hosts: routed.map(({ host }) => String(host ?? '')) },
      expander,
    );
    const sites = routed.map(({ serviceName, port, path, stripPath }, index) => ({
      host: values.hosts[index] ?? '',
      path: String(path ?? '').replace(/\/$/, ''),
      service: String(serviceName),
      port: Number(port),
      stripsPath: stripPath === true,
    }));
    const contents = new Map(
      objectsIn(mounts)
        .filter(({ filePath, content }) => filePath && isMountedFile(String(filePath), content))
        .map(({ filePath, content }) => [
          mountedPath(String(filePath)),
          values.content(String(filePath), String(content)),
        ]),
    );
    const rewrite = (text: string): string =>
      expander.rewrite(text, (each) => substitute(each, values.composeValueOf(each), rewrite(each.argument)));
    const document = mapModelStrings(written, rewrite) as ComposeDocument;
    for (const [name, service] of Object.entries(document.services)) {
      inlineEnvFile(service, values);
      leaveProxyNetwork(service);
      if (sites.some((site) => site.service === name)) joinDefaultNetwork(service);
      if (service.volumes) service.volumes = itemsOf(service.volumes).map(withProjectPath);
    }
    for (const secret of objectsIn(Object.values(asObject(document.secrets)))) {
      // The variables of `env` are only defaults here, but a secret needs one that the app stores.
      const [, name] = /^\$\{(\w+)\}$/.exec(values.env.get(String(secret.environment)) ?? '') ?? [];
      if (name !== undefined) secret.environment = name;
    }
    delete asObject(document.networks)[PROXY_NETWORK];
    return assembleProject({ document, sites, contents, generated: values.generated });
  },
};

function parseMeta(text = '{}'): JsonObject {
  try {
    return asObject(JSON.parse(text));
  } catch (cause) {
    throw templateError('meta.json is not valid JSON.', cause);
  }
}

/** Dokploy writes `env` into `.env`, from which services also get whole files and valueless variables. */
function inlineEnvFile(service: JsonObject, { env }: DokployValues): void {
  const isDotEnv = (file: unknown) =>
    posix.normalize(String(isJsonObject(file) ? file.path : file)) === '.env';
  const files = itemsOf(service.env_file);
  const own = environmentOf(service);
  const names = [...env.keys()].filter((name) => (name in own ? own[name] === null : files.some(isDotEnv)));
  const inherited = names.map((name) => [name, overridable(name, env.get(name) ?? '')]);
  if (service.environment || inherited.length > 0)
    service.environment = { ...own, ...Object.fromEntries(inherited) };
  delete service.env_file;
  if (!files.every(isDotEnv)) service.env_file = files.filter((file) => !isDotEnv(file));
}

function leaveProxyNetwork(service: JsonObject): void {
  const { networks } = service;
  if (Array.isArray(networks))
    service.networks = [...new Set(networks.map((name) => (name === PROXY_NETWORK ? 'default' : name)))];
  if (!isJsonObject(networks) || !(PROXY_NETWORK in networks)) return;
  const { [PROXY_NETWORK]: options, ...others } = networks;
  service.networks = { default: options, ...others };
}

/** Dokploy has the mounted files in `../files`. Some templates expect them next to the compose file. */
function withProjectPath(item: unknown): unknown {
  const { source } = parseMount(item);
  const path = defaultOf(source);
  const [, relative] = /^(?:\.\.?\/files|\.)(\/.*|)$/.exec(path) ?? [];
  return relative === undefined ? item : withMountSource(item, mountedPath(relative));
}
