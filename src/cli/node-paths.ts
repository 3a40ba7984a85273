import { loadNodeMount, type NodeMount } from '../config/node-mount.ts';

/**
 * Replaces the mount point in the CLI's container with the directory on the node, which is the only
 * path that the user knows. Without such a container, the text is unchanged.
 */
export function withNodePaths(text: string, mount: NodeMount | undefined = loadNodeMount()): string {
  // A mount point without the directory's name is too likely to be a path in an app's container.
  if (!mount || !/^\/[^/]+\/[^/]/.test(mount.target)) return text;
  const escaped = mount.target.replace(/[^\w/]/g, '\\$&');
  const whole = new RegExp(`(?<![\\w./-])${escaped}(?![\\w-]|\\.\\w)`, 'g');
  return text.replace(whole, () => mount.source);
}
