// What a template's project can reach on its node. Anything that covey cannot evaluate is treated as access.

import { posix } from 'node:path';
import { CLUSTER_NETWORK } from '../../../access/people.ts';
import { COMPOSE_FILES } from '../../../lib/input-rules.ts';
import { asObject, isJsonObject, type JsonObject, objectsIn, stringsIn } from '../../../lib/json.ts';
import { isDockerSocket } from '../../definition/advice.ts';
import { isTimeZoneFile } from '../../settings/data/classify.ts';
import { formatSettingValue, isUnsetValue } from '../../tenant/rule.ts';
import { environmentOf, isVolumeName, itemsOf, parseMount } from '../compose-document.ts';
import { quoteTemplateText, templateError, textOfFile } from '../template.ts';
import { accessToOtherApps } from './other-apps.ts';
import type { ReviewedModel } from './project-model.ts';
import { isKnownServiceKey, violatesTenantRule } from './tenant-rules.ts';

/** The keys that weaken a container's isolation, unless a tenant could use the same value. */
const PRIVILEGE_KEYS =
  `privileged cap_add devices device_cgroup_rules gpus runtime security_opt use_api_socket
  provider models annotations credential_spec isolation cgroup cgroup_parent userns_mode uts pid ipc
  network_mode volumes_from external_links post_start pre_stop`.split(/\s+/);

/** Every container has these capabilities. Templates add them again after `cap_drop: ALL`. */
const DEFAULT_CAPABILITY =
  /^(CAP_)?(CHOWN|DAC_OVERRIDE|FOWNER|FSETID|KILL|SET[UG]ID|SETP?CAP|SETFCAP|NET_BIND_SERVICE|NET_RAW|SYS_CHROOT|MKNOD|AUDIT_WRITE)$/;

const HARMLESS_BUILD_KEYS = [
  'context',
  'dockerfile',
  'dockerfile_inline',
  'args',
  'target',
  'labels',
  'pull',
];
const TOP_KEYS = ['version', 'name', 'services', 'volumes', 'networks', 'configs', 'secrets'];

/** The files that make a node run a command or a request outside the containers. */
const NODE_SCRIPTS = ['update.sh', 'post_migrate.sh', 'service.json'];
const ROUTE_VARIABLES = /CADDYFILE|HAPROXY|CONSUL_CHECK_URLS/;

/** The release directory itself, and the files in it from which covey starts the app as root. */
const CONTROL_PATH =
  /^(\.$|\.git|\.env|\.?covey|(docker-)?compose\.|update\.sh|post_migrate\.sh|service\.json)/;

/** A path that Docker or compose opens on the node. */
interface PathUse {
  subject: string;
  path: string;
  isWritable: boolean;
}

/**
 * Returns one sentence for each way in which the project reaches beyond its containers and volumes.
 * @throws CoveyError `invalid` if a relative path leaves the project's directory
 */
export function hostAccessOf(model: ReviewedModel): string[] {
  const { resolved } = model;
  const services = Object.entries(resolved.services);
  const access = [
    ...pathAccess(resolved),
    ...services.flatMap(([name, service]) => serviceAccess(name, service, model)),
    ...resourceAccess(resolved),
    ...projectAccess(model),
    ...accessToOtherApps(model),
  ];
  return [...new Set(access)];
}

function serviceAccess(name: string, service: JsonObject, { resolved, files }: ReviewedModel): string[] {
  const settings = Object.entries({
    ...service,
    cap_add: itemsOf(service.cap_add).filter((each) => !DEFAULT_CAPABILITY.test(String(each))),
    network_mode: service.network_mode === 'bridge' ? undefined : service.network_mode,
    devices: [
      ...itemsOf(service.devices),
      ...itemsOf(Object(service.deploy).resources?.reservations?.devices),
    ],
  });
  const risky = settings.filter(([key, value]) =>
    PRIVILEGE_KEYS.includes(key) ? violatesTenantRule(key, value, name, resolved) : !isKnownServiceKey(key),
  );
  const buildKeys = Object.keys(asObject(service.build)).filter((key) => !HARMLESS_BUILD_KEYS.includes(key));
  const envTexts = envFilesOf(service).map((path) => textOfFile(files, posix.normalize(path)) ?? '');
  const hasRoutes =
    Object.keys(environmentOf(service)).some((key) => ROUTE_VARIABLES.test(key) || key.includes('$')) ||
    envTexts.some((text) => ROUTE_VARIABLES.test(text));
  return [
    ...risky.map(([key, value]) => describeSetting(key, value)),
    ...buildKeys.map((key) => `is built with \`${key}\``),
    ...(asObject(service.extends).file ? ['extends another file, which covey does not review'] : []),
    ...(hasRoutes ? ["configures the nodes' proxies or health checks"] : []),
  ].map((clause) => `Service ${name} ${clause}.`);
}

function describeSetting(key: string, value: unknown): string {
  if (key === 'privileged') return 'is privileged, which gives it full control of the node';
  if (key === 'network_mode' && value === 'host') return "uses the node's network";
  return `sets \`${key}: ${itemsOf(value).map(formatSettingValue).join(', ')}\``;
}

const envFilesOf = (service: JsonObject): string[] =>
  itemsOf(service.env_file).map((item) => String(isJsonObject(item) ? item.path : item));

function pathUsesOf({ services, configs, secrets }: ReviewedModel['resolved']): PathUse[] {
  const read = (subject: string, paths: readonly unknown[]): PathUse[] =>
    stringsIn(paths).map((path) => ({ subject, path, isWritable: false }));
  const ofServices = Object.entries(services).flatMap(([name, service]) => {
    const subject = `Service ${name}`;
    const { context = '.', dockerfile = 'Dockerfile' } = isJsonObject(service.build)
      ? service.build
      : { context: service.build };
    const isLocalBuild = service.build && !/^(https?:\/\/|git@)/.test(String(context));
    const inContext = /^[/~]/.test(String(dockerfile)) ? dockerfile : `${context}/${dockerfile}`;
    const mounts = itemsOf(service.volumes).flatMap((item) => {
      const { source, isReadOnly } = parseMount(item);
      // A variable could add a source, or remove `:ro`.
      if (typeof item === 'string' && item.includes('$')) return [{ subject, path: item, isWritable: true }];
      const isVolume = source === '' || (isVolumeName(source) && asObject(item).type !== 'bind');
      return isVolume ? [] : [{ subject, path: source, isWritable: !isReadOnly }];
    });
    const files = [...envFilesOf(service), ...itemsOf(service.label_file)];
    return [...mounts, ...read(subject, [...files, ...(isLocalBuild ? [context, inContext] : [])])];
  });
  const sources = objectsIn([configs, secrets].flatMap((all) => Object.values(asObject(all))));
  return [
    ...ofServices,
    ...read(
      'A config or a secret',
      sources.map(({ file }) => file),
    ),
  ];
}

function pathAccess(document: ReviewedModel['resolved']): string[] {
  const extension = asObject(document['x-covey']);
  const inVolumes = isUnsetValue(extension['host-paths']) ? stringsIn(extension.data) : [];
  const uses = pathUsesOf(document).map((use) => ({
    ...use,
    normal: posix.normalize(use.path).replace(/(?<=.)\/$/, ''),
  }));
  return uses.flatMap(({ subject, path, normal, isWritable }) => {
    if (path.includes('$')) return `${subject} uses ${path}, which may be a path on the node.`;
    if (/^\.\.(\/|$)/.test(normal))
      throw templateError(
        `${subject} uses ${quoteTemplateText(path)}, which is outside the template's directory.`,
      );
    if (isDockerSocket(normal))
      return `${subject} uses the Docker socket, which gives it full control of the node.`;
    if (/^[/~]/.test(path)) {
      const isHarmless = isWritable
        ? inVolumes.includes(path)
        : isTimeZoneFile(path) || path === '/dev/urandom';
      return isHarmless
        ? []
        : `${subject} can ${isWritable ? 'read and write' : 'read'} ${path} on the node.`;
    }
    if (isWritable && CONTROL_PATH.test(normal))
      return `${subject} can change the files from which covey starts the app.`;
    const outer = uses.find((other) => other.isWritable && normal.startsWith(`${other.normal}/`));
    return outer ? `${outer.subject} could replace ${path} with a link to a path on the node.` : [];
  });
}

/** Finds the volumes and networks that may belong to the node or to another app. */
function resourceAccess(document: JsonObject): string[] {
  const ownDrivers = { volume: /^(local|.*buttervolume.*)$/, network: /^bridge$/ };
  return Object.entries(ownDrivers).flatMap(([kind, ownDriver]) =>
    Object.entries(asObject(document[`${kind}s`])).flatMap(([key, declared]) => {
      const { name, external, driver, driver_opts: options } = asObject(declared);
      if (kind === 'network' && external === true && (name ?? key) === CLUSTER_NETWORK) return [];
      if (external || name) return `The app uses the node's ${kind} ${formatSettingValue(name ?? key)}.`;
      const isPlain = (driver === undefined || ownDriver.test(String(driver))) && isUnsetValue(options);
      return isPlain
        ? []
        : `The ${kind} ${key} has the driver options ${formatSettingValue({ driver, ...asObject(options) })}.`;
    }),
  );
}

function projectAccess({ resolved, files, file, dotEnv }: ReviewedModel): string[] {
  const paths = files.map(({ path }) => path);
  const isComposeFile = (path: string) => COMPOSE_FILES.includes(path.replace('.override.', '.'));
  const unreviewed = [
    ...Object.keys(resolved)
      .filter((key) => !TOP_KEYS.includes(key) && !key.startsWith('x-'))
      .map((key) => `\`${key}\``),
    ...paths.filter((path) => isComposeFile(path) && path !== file),
    ...(dotEnv.includes('COMPOSE_FILE') ? ['COMPOSE_FILE in .env'] : []),
  ];
  return [
    ...unreviewed.map((part) => `The project has ${part}, which covey does not review.`),
    ...paths
      .filter((path) => NODE_SCRIPTS.includes(path))
      .map((path) => `The project has ${path}, which runs on the node.`),
  ];
}
