import { canonicalHost, isLocalOrMetadataHost } from '../../render/hosts.ts';
import { hasProjectPrefix } from '../claims.ts';
import {
  formatSettingValue,
  type PolicyFault,
  type PolicyRule,
  type PolicyScope,
  stringRule,
} from './rule.ts';

/** The limit for host and image names. The patterns below would be slow on longer input. */
const MAX_NAME_CHARS = 253;

type NameFault = Omit<PolicyFault, 'path'> | undefined;

/** The names of the cluster's own programs, and the hosts that Docker resolves to the node. */
const RESERVED_NAME =
  /^(covey|caddy|haproxy|consul|localhost|buttervolume|docker)$|^covey[-_.]|[.](docker|consul)[.]internal$|[.](consul|localhost|internal)$/;

/** A name such as `PROJECT-web-1`, if the project ends with the five hex digits of its app's name. */
const APP_CONTAINER_NAME = /^[a-z0-9]*[0-9a-f]{5}[-_].+[-_]\d+$/;

/**
 * The same for any project, such as `shop-web-1`. Apps without settings may already have such names,
 * so for them only the names of existing containers are rejected.
 */
const ANY_CONTAINER_NAME = /^[a-z0-9]+-.+-\d+$/;

const withoutReplicaNumber = (name: string): string =>
  ANY_CONTAINER_NAME.test(name) ? name.replace(/\d+$/, '') : name;

/** A container ID, which Caddy may also use as an upstream. */
const CONTAINER_ID = /^[0-9a-f]{12}$|^[0-9a-f]{64}$/;

/**
 * Checks a name under which other containers can reach the service, on any network. Caddy is on the
 * networks of all apps, so it could send the service requests that are meant for another app.
 */
export function tenantHostNameFault(
  written: string,
  service: string,
  { project, taken, proxiedServices, isAdapted }: PolicyScope,
): NameFault {
  const name = written.toLowerCase();
  const instead = 'Choose another name.';
  if (name.length > MAX_NAME_CHARS) return { what: `${formatSettingValue(written)} is too long`, instead };
  const isProxied = proxiedServices.includes(service.toLowerCase());
  const isTaken = taken.some(
    (other) => withoutReplicaNumber(other.toLowerCase()) === withoutReplicaNumber(name),
  );
  // The name of an app with settings is any word, so other names may start with it by chance.
  if (hasProjectPrefix(project, name) && !isTaken && !isAdapted) return undefined;
  if (RESERVED_NAME.test(name)) return { what: `${written} is reserved for the cluster`, instead };
  const pattern = isAdapted && isProxied ? ANY_CONTAINER_NAME : APP_CONTAINER_NAME;
  if (isTaken || CONTAINER_ID.test(name) || (pattern.test(name) && !hasProjectPrefix(project, name)))
    return { what: `${written} could be the name of another app's container`, instead };
  if (!/^[a-z0-9_]([a-z0-9_.-]*[a-z0-9_])?$/.test(name))
    return { what: `${written} is not a valid host name`, instead };
  // Caddy would reach this container instead of the public host with the same name.
  if (name.includes('.') && isProxied)
    return { what: `${written} could shadow an external host`, instead: 'Choose a name without a dot.' };
  return undefined;
}

export const aliasRule: PolicyRule = (value, path, scope) =>
  stringRule((name) => tenantHostNameFault(name, path[1] ?? '', scope))(value, path, scope);

/** Requires a node-wide name to start with the project. Only those names belong to the app. */
export const projectNameRule = (instead: string): PolicyRule =>
  stringRule((name, { project }) =>
    hasProjectPrefix(project, name)
      ? undefined
      : { what: `the name ${name} could collide with other apps on the node`, instead },
  );

/**
 * Checks the name of a pulled image. Docker prefers a local image with that name or ID, so an ID,
 * or a name that only covey and compose assign, could refer to another app's image.
 */
function imageFault(written: string, { project }: Pick<PolicyScope, 'project'>): NameFault {
  const instead = 'Use the name and tag of an image in a registry, such as "postgres:17".';
  if (written.length > MAX_NAME_CHARS) return { what: `${formatSettingValue(written)} is too long`, instead };
  // Docker strips these prefixes, so a pull with them could replace a local image.
  const image = written.replace(/^((index[.])?docker[.]io[/])?(library[/])?/, '');
  const [first = ''] = image.split('/');
  const isLocal = !image.includes('/') || !(/[.:A-Z]/.test(first) || first === 'localhost');
  const registry = isLocal ? 'docker.io' : canonicalHost(first.replace(/:\d*$/, ''));
  if (/^(sha256:)?[0-9a-f]+$/.test(image)) return { what: `${image} could be an image ID`, instead };
  if (hasProjectPrefix(project, image) && !image.includes('/')) return undefined; // a built image
  if (registry === undefined || isLocalOrMetadataHost(registry))
    return { what: `${image} refers to a registry on the node itself`, instead };
  if (isLocal && /^covey([-_/]|$)/.test(image))
    return { what: `${image} is an image name reserved for covey`, instead };
  if (!image.includes('/') && /^[a-z0-9]*[0-9a-f]{5}[-_]/.test(image))
    return { what: `${image} could be an image that another app has built`, instead };
  return undefined;
}

export const imageRule: PolicyRule = stringRule(imageFault);
