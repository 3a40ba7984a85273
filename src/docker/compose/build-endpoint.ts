// Compose and buildx reach Docker's BuildKit through /grpc and /session, which version 1.53 of the
// API deprecates.
import { CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';

/** Without /grpc, the client tries to run BuildKit in a container. Without /session, it fails. */
const MISSING_ENDPOINT =
  /"default" instance using docker-container driver|unable to upgrade to h2c, received 404/;

/** Whether a line of a build's output shows that Docker does not serve one of the endpoints. */
export const showsMissingBuildEndpoint = (line: string): boolean => MISSING_ENDPOINT.test(line);

/** Adds the missing endpoints to the error of a failed build, as its likely cause. */
export function explainMissingBuildEndpoint(thrown: unknown): unknown {
  if (!(thrown instanceof CoveyError) || thrown.code !== 'failed') return thrown;
  const cause =
    "This node's Docker does not serve the API endpoint /grpc or /session, which covey's builds need.";
  return new CoveyError('failed', joinSentences([thrown.message, cause]), {
    hint: 'Upgrade covey, or install Docker 29 on the node. Until then, build the image elsewhere and name it in `image`.',
  });
}
