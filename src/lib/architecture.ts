/** Node.js names that differ from Docker's. */
const DOCKER_NAMES: Readonly<Record<string, string>> = { x64: 'amd64', ia32: '386', ppc64: 'ppc64le' };

/** This node's CPU architecture as Docker names it, such as `amd64` or `arm64`. */
export const NODE_ARCHITECTURE: string = DOCKER_NAMES[process.arch] ?? process.arch;

/** Returns true if another node's architecture is known and differs from this node's. */
export function isOtherArchitecture(architecture: string | undefined): boolean {
  return architecture !== undefined && architecture !== NODE_ARCHITECTURE;
}
