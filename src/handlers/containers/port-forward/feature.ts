import { CoveyError } from '../../../lib/errors.ts';
import type { Core, Feature } from '../../feature.ts';
import type { OneOffFeature } from '../one-off/feature.ts';
import {
  containerConnectHandler,
  findForwardedContainerHandler,
  forwardConnectionHandler,
  portForwardHandler,
} from './forward.ts';
import { PORT_FORWARD_ACCESS_RULES } from './rules.ts';
import { createSidecarConnector } from './sidecar-connection.ts';

const PEER_CONTAINER = 'covey-peer';

/** Relays TCP connections from the CLI to the containers of apps. */
export function portForwardFeature({ docker: engine, cluster }: Core, { temporary }: OneOffFeature): Feature {
  async function relayImage(signal: AbortSignal): Promise<string> {
    const peer = await engine.container(PEER_CONTAINER, { signal });
    if (peer) return peer.imageId;
    throw new CoveyError(
      'refused',
      `The port is not reachable from ${cluster.node}, and a relay needs the image of container ${PEER_CONTAINER}, which does not exist.`,
      { hint: 'Check the port, and make the service listen on 0.0.0.0.' },
    );
  }
  const connectThroughSidecar = createSidecarConnector({ engine, temporary, relayImage });
  return {
    rules: PORT_FORWARD_ACCESS_RULES,
    handlers: {
      Cluster: {
        PortForward: portForwardHandler(cluster),
        ForwardConnection: forwardConnectionHandler(cluster),
      },
      Peer: {
        FindForwardedContainer: findForwardedContainerHandler({ ...cluster, engine }),
        ContainerConnect: containerConnectHandler({ ...cluster, engine, connectThroughSidecar }),
      },
    },
  };
}
