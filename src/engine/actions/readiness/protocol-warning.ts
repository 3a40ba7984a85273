import type { Upstream } from '../../../app/definition/sites.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { OtherProtocol } from './probes.ts';

/** Returns the warning for a site that sends plain HTTP to a port that needs another protocol. */
export function otherProtocolWarning({ container, port }: Upstream, protocol: OtherProtocol): Problem {
  const name = protocol === 'https' ? 'TLS' : 'HTTP/2 without TLS (h2c)';
  return createWarning('upstream-protocol', {
    subject: `${container}:${port}`,
    message: `Container ${container} accepts only ${name} on port ${port}, but its site sends plain HTTP, so requests will fail.`,
    fix: `Use a port that serves plain HTTP, or replace the domain with a CADDYFILE that has \`reverse_proxy ${protocol}://$CONTAINER:${port}\`.`,
  });
}
