// What a project can reach on its node. Anything that covey cannot evaluate is treated as access.

import { posix } from 'node:path';
import { CLUSTER_NETWORK } from '../../../access/people.ts';
import { COMPOSE_FILES } from '../../../lib/input-rules.ts';
import { asObject, isJsonObject, type JsonObject, objectsIn, stringsIn } from '../../../lib/json.ts';
import { templateUseOf } from '../../compose/keys.ts';
import { isDockerSocket } from '../../definition/advice.ts';
import { isTimeZoneFile } from '../../settings/data/classify.ts';
import { isUnsetValue } from '../../tenant/rule.ts';
import { environmentOf, isVolumeName, itemsOf, parseMount } from '../compose-document.ts';
import { quoteTemplateText, templateError, textOfFile } from '../template.ts';
import { fingerprintOf, formatExactValue } from './exact-value.ts';
import { accessToOtherApps } from './other-apps.ts';
import { type AccessModel, isRemoteContext, type ReviewedModel } from './project-model.ts';
import { violatesTenantRule } from './tenant-rules.ts';

/** Every container has these capabilities. Templates add them again after `cap_drop: ALL`. */
const DEFAULT_CAPABILITY =
  /^(CAP_)?(CHOWN|DAC_OVERRIDE|FOWNER|FSETID|KILL|SET[UG]ID|SETP?CAP|SETFCAP|NET_BIND_SERVICE|NET_RAW|SYS_CHROOT|MKNOD|AUDIT_WRITE)$/;

/** The files that make a node run a command or a request outside the containers. */
export const NODE_SCRIPTS = ['update.sh', 'post_migrate.sh', 'service.json'];
const ROUTE_VARIABLES = /CADDYFILE|HAPROXY|CONSUL_CHECK_URLS/;

/** The release directory itself, and the files in it from which covey starts the app as root. */
const CONTROL_PATH =
  /^(\.$|\.git|\.env|\.?covey|(docker-)?compose\.|update\.sh|post_migrate\.sh|service\.json)/;

/** covey creates links to the app's volumes there after the review. */
const GIT_DIRECTORY_PATH = /^\.git\//;

const OWN_MOUNT_TYPES = ['bind', 'volume', 'tmpfs'];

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
export const hostAccessOf = (model: ReviewedModel): string[] => [
  ...modelAccessOf(model),
  ...unreviewedFilesOf(model).map(unreviewedSentence),
];

/** Returns the sentences of `found` that are not among the `granted` ones of an earlier version. */
export const addedHostAccess = (
  found: readonly string[],
  granted: readonly string[],
  keyOf: (sentence: string) => string = String,
): string[] => found.filter((sentence) => !granted.includes(keyOf(sentence)));

/** Like `hostAccessOf`, for a model that includes all compose files of its project. */
export function modelAccessOf(model: AccessModel): string[] {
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

function serviceAccess(name: string, service: JsonObject, { resolved, files }: AccessModel): string[] {
  const settings = Object.entries({
    ...service,
    cap_add: itemsOf(service.cap_add).filter((each) => !DEFAULT_CAPABILITY.test(String(each))),
    network_mode: service.network_mode === 'bridge' ? undefined : service.network_mode,
    devices: [
      ...itemsOf(service.devices),
      ...itemsOf(Object(service.deploy).resources?.reservations?.devices),
    ],
  });
  // Each item of a list has its own sentence, so that removing one adds nothing.
  const items = settings.flatMap(([key, value]): [string, unknown][] =>
    Array.isArray(value) ? value.map((item) => [key, [item]]) : [[key, value]],
  );
  const risky = items.filter(([key, value]) => {
    const use = templateUseOf('services.*', key);
    if (use === 'as-tenant') return violatesTenantRule(key, value, name, resolved);
    return use === 'access' && !key.startsWith('x-');
  });
  const buildSettings = Object.entries(asObject(service.build)).filter(
    ([key]) => templateUseOf('services.*.build', key) === 'access',
  );
  const otherMounts = objectsIn(itemsOf(service.volumes)).filter(
    ({ type = 'volume' }) => !OWN_MOUNT_TYPES.includes(String(type)),
  );
  const envTexts = envFilesOf(service).map((path) => textOfFile(files, posix.normalize(path)) ?? '');
  const hasRoutes =
    Object.keys(environmentOf(service)).some((key) => ROUTE_VARIABLES.test(key) || key.includes('$')) ||
    envTexts.some((text) => ROUTE_VARIABLES.test(text));
  return [
    ...risky.map(([key, value]) => describeSetting(key, value)),
    ...buildSettings.map(([key, value]) => `is built with \`${key}\` set to ${formatExactValue(value)}`),
    ...otherMounts.map(({ type, source }) => `mounts the node's ${type} ${formatExactValue(source)}`),
    ...(asObject(service.extends).file ? ['extends another file, which covey does not review'] : []),
    ...(hasRoutes ? ["configures the nodes' proxies or health checks"] : []),
  ].map((clause) => `Service ${name} ${clause}.`);
}

function describeSetting(key: string, value: unknown): string {
  if (key === 'privileged') return 'is privileged, which gives it full control of the node';
  if (key === 'network_mode' && value === 'host') return "uses the node's network";
  return `sets \`${key}: ${itemsOf(value).map(formatExactValue).join(', ')}\``;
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
    const isLocalBuild = service.build && !isRemoteContext(context);
    const inContext = /^[/~]/.test(String(dockerfile)) ? dockerfile : `${context}/${dockerfile}`;
    const mounts = itemsOf(service.volumes).flatMap((item) => {
      const { source, isReadOnly } = parseMount(item);
      // A variable could add a source, or remove `:ro`.
      if (typeof item === 'string' && item.includes('$')) return [{ subject, path: item, isWritable: true }];
      const isWritable = !isReadOnly || asObject(asObject(item).bind).recursive === 'writable';
      const isVolume = source === '' || (isVolumeName(source) && asObject(item).type !== 'bind');
      return isVolume ? [] : [{ subject, path: source, isWritable }];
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
      return `${subject} can change the files from which covey starts the app, through \`${path}\`.`;
    if (GIT_DIRECTORY_PATH.test(normal))
      return `${subject} uses ${path}, which covey may replace with a link.`;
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
      const isPlain = (driver === undefined || ownDriver.test(String(driver))) && isUnsetValue(options);
      return [
        ...(external || name ? [`The app uses the node's ${kind} ${formatExactValue(name ?? key)}.`] : []),
        ...(isPlain
          ? []
          : [
              `The ${kind} ${key} has the driver options ${formatExactValue({ driver, ...asObject(options) })}.`,
            ]),
      ];
    }),
  );
}

const unreviewedSentence = (part: string): string => `The project has ${part}, which covey does not review.`;

function projectAccess({ resolved, files }: AccessModel): string[] {
  return [
    ...Object.keys(resolved)
      .filter((key) => templateUseOf('', key) === 'access' && !key.startsWith('x-'))
      .map((key) => unreviewedSentence(`\`${key}\``)),
    ...files
      .filter(({ path }) => NODE_SCRIPTS.includes(path))
      .map(
        ({ path, content }) =>
          `The project has ${path} (version ${fingerprintOf(content)}), which runs on the node.`,
      ),
  ];
}

function unreviewedFilesOf({ files, file, dotEnv }: ReviewedModel): string[] {
  const isComposeFile = (path: string) => COMPOSE_FILES.includes(path.replace('.override.', '.'));
  return [
    ...files.map(({ path }) => path).filter((path) => isComposeFile(path) && path !== file),
    ...(dotEnv.includes('COMPOSE_FILE') ? ['COMPOSE_FILE in .env'] : []),
  ];
}
