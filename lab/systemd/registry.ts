// The registry from which the systemd machines pull images instead of Docker Hub.
import { docker } from '../docker.ts';
import { images } from '../settings.ts';

export const REGISTRY_PORT = 5000;

/** The images that a new node pulls. */
export const PULLED_BY_NODES = [images.consul, images.haproxy, images.caddy, images.node, images.compose];

/** Pushes an image of the host to the registry in a container, as Docker Hub's image `tag`. */
export async function mirrorImage(container: string, image: string, tag: string = image): Promise<void> {
  const port = (await docker(['port', container, String(REGISTRY_PORT)])).split(':').at(-1);
  const mirrorTag = `127.0.0.1:${port}/${tag.includes('/') ? tag : `library/${tag}`}`;
  await docker(['tag', image, mirrorTag]);
  try {
    await docker(['push', '--quiet', mirrorTag]);
  } finally {
    await docker(['rmi', mirrorTag]);
  }
}
