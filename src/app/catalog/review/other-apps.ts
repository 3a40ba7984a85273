// The ways in which a template could affect other apps without access to the node's files or privileges.
import { posix } from 'node:path';
import { CLUSTER_NETWORK } from '../../../access/people.ts';
import { asObject, isJsonObject, type JsonObject, objectsIn, stringsIn } from '../../../lib/json.ts';
import { findCustomFrontend } from '../../tenant/build-rules.ts';
import { tenantHostNameFault } from '../../tenant/names.ts';
import { environmentOf, itemsOf, labelsOf } from '../compose-document.ts';
import { MAIN_HOST } from '../expressions.ts';
import { textOfFile } from '../template.ts';
import { formatExactValue } from './exact-value.ts';
import { type AccessModel, isRemoteContext } from './project-model.ts';
import { templateScopeOf, violatesTenantRule } from './tenant-rules.ts';

/** The other drivers make Docker connect to an address from the node's own network. */
const LOCAL_LOG_DRIVERS = ['json-file', 'local', 'journald', 'none'];

/** With these labels, covey or compose would take the container for one of another app. */
const IDENTITY_LABEL =
  /\$|^com\.docker\.|^covey\.(?!(beside|nodes|quorum|cache|replicate|snapshot|retention)$)/;

/** The images that covey retains for the releases of all apps. */
const RETAINED_IMAGE = /covey-kept/;

/** Returns one sentence for each such way. */
export function accessToOtherApps(model: AccessModel): string[] {
  const ofServices = Object.entries(model.resolved.services).flatMap(([name, service]) =>
    [
      ...imageClauses(name, service, model),
      ...buildClauses(service, model),
      ...hostNameClauses(name, service, model),
      ...containerClauses(service),
    ].map((clause) => `Service ${name} ${clause}.`),
  );
  // With a path of another app's host, the template would get that app's requests and cookies.
  const foreign = domainsOf(model)
    .map((domain) => domain.split(/[/=]/, 1)[0] ?? '')
    .filter((host) => !isOwnHost(host));
  return [
    ...ofServices,
    ...foreign.map((host) => `The app asks for ${host}, which is not below its own domain.`),
  ];
}

/** Whether a host is the app's domain, or below it. */
const isOwnHost = (host: string): boolean =>
  host.endsWith(MAIN_HOST) && /^([\w*-]+\.)*$/.test(host.slice(0, -MAIN_HOST.length));

const domainsOf = ({ resolved }: AccessModel): string[] =>
  itemsOf(asObject(resolved['x-covey']).domains).map(String);

function imageClauses(name: string, service: JsonObject, { resolved }: AccessModel): string[] {
  const { image, build, pull_policy: policy } = service;
  if (image === undefined) return [];
  if (build) return [`is built as the image ${image}, which replaces that image for all apps on the node`];
  const isLocal =
    /^[^:]*\$/.test(String(image)) ||
    violatesTenantRule('image', image, name, resolved) ||
    violatesTenantRule('pull_policy', policy, name, resolved);
  // Another tag of an image in a registry on the node is no further access.
  const repository = String(image).replace(/^([^/]*:\d+\/.*):[\w.-]+$/, '$1');
  return isLocal ? [`uses the node's image ${repository}, which may be another app's`] : [];
}

function buildClauses({ build }: JsonObject, { files }: AccessModel): string[] {
  if (!build) return [];
  const settings = isJsonObject(build) ? build : { context: build };
  const { context = '.', dockerfile = 'Dockerfile', dockerfile_inline: inline, args } = settings;
  if (isRemoteContext(context)) return [`is built from ${context}, which covey does not review`];
  const text = String(inline ?? textOfFile(files, posix.join(String(context), String(dockerfile))) ?? '');
  const reserved = Object.entries(environmentOf({ environment: args })).filter(([key]) =>
    /^BUILDKIT_|\$/.test(key),
  );
  // A frontend can open the build caches of all apps.
  const frontend = findCustomFrontend(text);
  return [
    ...reserved.map(([key, value]) => `is built with the argument ${key}=${formatExactValue(value)}`),
    ...(frontend ? [`is built with the frontend ${frontend.name}`] : []),
    ...(RETAINED_IMAGE.test(text + JSON.stringify(args ?? '')) ? ["is built from another app's image"] : []),
  ];
}

/** The services of all sites share a network, on which a name could get the requests for another host. */
function hostNameClauses(name: string, service: JsonObject, model: AccessModel): string[] {
  const upstreams = domainsOf(model).map((domain) => {
    const [, served] = /=([^:]*)/.exec(domain) ?? [];
    // A service in another one's network is reached through that one. A variable could name any service.
    const isPlain =
      served && model.resolved.services[served] && !model.resolved.services[served].network_mode;
    return isPlain ? served : undefined;
  });
  const networks = asObject(model.resolved.networks);
  const isShared = (key: unknown) => (asObject(networks[String(key)]).name ?? key) === CLUSTER_NETWORK;
  const joined = isJsonObject(service.networks) ? Object.keys(service.networks) : itemsOf(service.networks);
  const mayBeServed = upstreams.length === 0 || upstreams.includes(undefined) || upstreams.includes(name);
  if (!mayBeServed && !joined.some(isShared)) return [];
  const aliases = objectsIn(Object.values(asObject(service.networks))).flatMap((each) =>
    itemsOf(each.aliases),
  );
  const scope = { ...templateScopeOf(model.resolved), proxiedServices: [name.toLowerCase()] };
  return stringsIn([name, service.container_name, service.hostname, ...aliases])
    .filter((host) => host !== '' && !isOwnHost(host) && tenantHostNameFault(host, name, scope) !== undefined)
    .map((host) => `has the name ${host}, under which other apps may expect another host`);
}

function containerClauses(service: JsonObject): string[] {
  const { driver = 'local' } = asObject(service.logging);
  const labels = labelsOf(service).filter(([label]) => IDENTITY_LABEL.test(label));
  const isKilledLast =
    !(Number(service.oom_score_adj ?? 0) >= 0) || String(service.oom_kill_disable ?? false) !== 'false';
  return [
    ...labels.map(([label, value]) => `has the reserved label ${label}=${formatExactValue(value)}`),
    ...(LOCAL_LOG_DRIVERS.includes(String(driver))
      ? []
      : [`sends its log from the node with the driver ${driver}`]),
    ...(isKilledLast ? ['lets the kernel stop other apps first if memory runs out'] : []),
  ];
}
