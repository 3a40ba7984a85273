import { isOwnHost, plainHost } from '../../render/hosts.ts';
import { type About, type Fault, type Rule, shown, text } from './rule.ts';

/** Of a host, and of an image: beyond that the patterns below would take their time. */
const LONGEST = 253;

type Found = Omit<Fault, 'path'> | undefined;

/** Those by which programs of the cluster are known, and hosts that Docker means the node by. */
const OF_THE_NODE =
  /^(covey|caddy|haproxy|consul|localhost|buttervolume|docker)$|^covey[-_.]|[.](docker|consul)[.]internal$|[.](consul|localhost|internal)$/;

/** `PROJECT-web-1`: a project ends in the five digits of its app's name. */
const OF_AN_APP = /^[a-z0-9]*[0-9a-f]{5}[-_].+[-_]\d+$/;

/** An id of a container, by which Caddy may ask for it too. */
const AN_ID = /^[0-9a-f]{12}$|^[0-9a-f]{64}$/;

const isOwn = (name: string, project: string) =>
  name.startsWith(`${project}-`) || name.startsWith(`${project}_`);

/**
 * A name by which other containers reach one of this service, on whichever network they both are.
 * Caddy is on the networks of all apps, and would bring it what is another one's.
 */
export function nameFault(written: string, service: string, { project, taken, reached }: About): Found {
  const name = written.toLowerCase();
  const instead = 'Choose another name.';
  if (name.length > LONGEST) return { what: `${shown(written)} is too long`, instead };
  if (isOwn(name, project)) return undefined;
  if (OF_THE_NODE.test(name)) return { what: `${written} is reserved for the cluster`, instead };
  if (OF_AN_APP.test(name) || AN_ID.test(name) || taken.some((other) => other.toLowerCase() === name))
    return { what: `${written} could be the name of another app's container`, instead };
  if (!/^[a-z0-9_]([a-z0-9_.-]*[a-z0-9_])?$/.test(name))
    return { what: `${written} is not a valid host name`, instead };
  // Caddy would reach it in the place of the host that is called so in all the world.
  if (name.includes('.') && reached.includes(service.toLowerCase()))
    return { what: `${written} could shadow an external host`, instead: 'Choose a name without a dot.' };
  return undefined;
}

export const aliasRule: Rule = (value, path, about) =>
  text((name) => nameFault(name, path[1] ?? '', about))(value, path, about);

/** A name that counts for all apps of a node: only what begins with the project is the app's. */
export const ownName = (instead: string): Rule =>
  text((name, { project }) =>
    isOwn(name, project)
      ? undefined
      : { what: `the name ${name} could collide with other apps on the node`, instead },
  );

/**
 * An image that is pulled. Docker takes what it has by that name or id before it asks anybody: so
 * names that only covey and compose give, and ids, would be other apps' images.
 */
function imageFault(written: string, { project }: Pick<About, 'project'>): Found {
  const instead = 'Use the name and tag of an image in a registry, such as "postgres:17".';
  if (written.length > LONGEST) return { what: `${shown(written)} is too long`, instead };
  // Docker leaves these out: by them a pull would put another image in the place of one that is
  // here.
  const image = written.replace(/^((index[.])?docker[.]io[/])?(library[/])?/, '');
  const [first = ''] = image.split('/');
  const isLocal = !image.includes('/') || !(/[.:A-Z]/.test(first) || first === 'localhost');
  const registry = isLocal ? 'docker.io' : plainHost(first.replace(/:\d*$/, ''));
  if (/^(sha256:)?[0-9a-f]+$/.test(image)) return { what: `${image} could be an image ID`, instead };
  if (isOwn(image, project)) return undefined; // what compose calls what it builds
  if (registry === undefined || isOwnHost(registry))
    return { what: `${image} refers to a registry on the node itself`, instead };
  if (isLocal && /^covey([-_/]|$)/.test(image))
    return { what: `${image} is an image name reserved for covey`, instead };
  if (!image.includes('/') && /^[a-z0-9]*[0-9a-f]{5}[-_]/.test(image))
    return { what: `${image} could be an image that another app has built`, instead };
  return undefined;
}

export const imageRule: Rule = text(imageFault);
