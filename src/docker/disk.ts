import { statfs } from 'node:fs/promises';
import { isAccessible } from '../lib/files.ts';
import type { Engine } from './engine.ts';

/** The disk on which Docker stores images and containers. Sizes are in bytes. */
export interface DockerDisk {
  root: string;
  size: number;
  /** The free space for unprivileged programs. */
  available: number;
  /** The free space for root, and therefore for Docker. */
  free: number;
  /** The number of free inodes, or undefined if the file system has no limit. */
  files: number | undefined;
}

export async function readDockerDisk(
  engine: Pick<Engine, 'storage'>,
  signal?: AbortSignal,
): Promise<DockerDisk> {
  const { root } = await engine.storage({ signal });
  // If the directory is not visible, the peer runs in a container, whose root is on Docker's disk.
  const isVisible = await isAccessible(root);
  const { blocks, bavail, bfree, bsize, files, ffree } = await statfs(isVisible ? root : '/');
  return {
    root,
    size: blocks * bsize,
    available: bavail * bsize,
    free: bfree * bsize,
    files: files === 0 ? undefined : ffree,
  };
}
