import { CoveyError } from '../../lib/errors.ts';

/** Reserved for tests (RFC 2544). A subnet that Docker chose could be one that an app needs later. */
const PREVIEW_SUBNETS = Array.from({ length: 126 }, (_, index) => `198.18.${128 + index}.0/24`);

export const COPY_SUBNET = '198.18.254.0/24';

/** From this major version on, an internal network has no default route and rejects an address for one. */
const FIRST_DOCKER_WITHOUT_ROUTE = 25;

/**
 * Returns the addresses of an offline network, in the format of Docker's API. Older versions of Docker
 * give it a default route through the node, so the route is pointed at an unused address.
 * @param requested a /24. The default is the first one for previews that is not `used`.
 * @throws CoveyError `refused` if none is free
 */
export function offlineIpamConfig(
  requested: string | undefined,
  used: readonly string[],
  dockerVersion: string,
): Record<string, string> {
  const subnet = requested ?? PREVIEW_SUBNETS.find((each) => !used.includes(each));
  if (subnet === undefined)
    throw new CoveyError('refused', 'The node has no subnet left for another offline preview.', {
      hint: 'Destroy a preview with `covey app destroy APP`.',
    });
  const address = (host: number) => subnet.replace(/0\/24$/, `${host}`);
  const hasDefaultRoute = Number.parseInt(dockerVersion, 10) < FIRST_DOCKER_WITHOUT_ROUTE;
  const unrouted = hasDefaultRoute && { AuxiliaryAddresses: { DefaultGatewayIPv4: address(254) } };
  // The library's types have only strings here.
  return { Subnet: subnet, Gateway: address(1), ...(unrouted as object) };
}
