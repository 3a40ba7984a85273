import { NODE_ARCHITECTURE } from '../../lib/architecture.ts';
import type { ImageApi } from './images.ts';

/** The 32-bit architecture that a 64-bit CPU also runs. */
const ALSO_RUNS: Readonly<Record<string, string>> = { amd64: '386', arm64: 'arm' };

/** Other spellings that Docker accepts in a platform. */
const ALIASES: Readonly<Record<string, string>> = { x86_64: 'amd64', 'x86-64': 'amd64', aarch64: 'arm64' };

const partsOf = (platform: string): string[] => platform.split('/').map((part) => ALIASES[part] ?? part);

/** Whether an image of this architecture satisfies a service's `platform`, such as `linux/amd64`. */
export function matchesPlatform(architecture: string, platform: string | undefined): boolean {
  return !platform || platform === 'linux' || partsOf(platform).includes(architecture);
}

/**
 * Returns the architecture of an image that this node cannot run natively. Returns undefined if the
 * image can run or does not exist. Nodes may emulate that architecture, so the image is unusable
 * only if it also comes from a node of another architecture (`isOtherArchitecture`).
 * @param platform the service's `platform`, by which an app asks for emulation on every node
 */
export async function foreignArchitecture(
  engine: Pick<ImageApi, 'image'>,
  name: string,
  { platform, signal }: { platform: string | undefined; signal: AbortSignal },
): Promise<string | undefined> {
  const architecture = (await engine.image(name, { signal }))?.architecture;
  const usable = [NODE_ARCHITECTURE, ALSO_RUNS[NODE_ARCHITECTURE], ...partsOf(platform ?? '')];
  return architecture && !usable.includes(architecture) ? architecture : undefined;
}
