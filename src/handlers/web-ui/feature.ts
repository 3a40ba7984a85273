import type { AccessFeature } from '../access/feature.ts';
import type { Core, Feature } from '../feature.ts';
import type { FollowFeature } from '../follow/feature.ts';
import { isLoopback } from '../metrics/server.ts';
import { createWebUiServer, type WebUiServer } from './server.ts';

export interface WebUiFeature extends Feature {
  server: WebUiServer;
}

/** Serves the web UI and the webhooks of git servers on the peer's gRPC port. */
export function webUiFeature(
  { config, peers, watched, cluster: { node, logger }, assembled }: Core,
  { admission, signIn, signOut }: AccessFeature,
  { handleWebhook }: FollowFeature,
): WebUiFeature {
  return {
    server: createWebUiServer({
      node,
      logger,
      access: admission,
      handleGitWebhook: handleWebhook,
      ca: () => peers.tls?.ca ?? '',
      listens: () => ({ host: config.listen.host ?? '127.0.0.1', port: assembled().port }),
      publicEndpoints: signIn,
      isOwn: (address) =>
        isLoopback(address) ||
        (watched.view.get()?.members.some((member) => member.address === address) ?? false),
      signOut,
    }),
  };
}
