import { join } from 'node:path';
import type { Cleanup } from '../routes/cleanup.ts';
import { createInternalNetwork, startHaproxy } from '../routes/containers.ts';
import { makeTempDirectory } from '../routes/stage.ts';

/** The host that receives the load. */
export const SITE_HOST = 'shop.bench.example';

export const SITE_BODY = 'x'.repeat(1024);

export const SITE_PORT = 8080;

/** Every proxy logs with the settings in `docker-compose.yml`. */
const LOG_OPTIONS = ['--log-driver=json-file', '--log-opt=max-size=10m', '--log-opt=max-file=3'];

/** The app that every proxy serves, and the surroundings that the proxies share. */
export interface BenchSite {
  directory: string;
  /** The name of the app's container, which the proxies resolve through Docker's DNS. */
  container: string;
  /** The `docker run` options of a proxy. */
  dockerOptions: readonly string[];
}

export async function startSite(cleanup: Cleanup): Promise<BenchSite> {
  const directory = await makeTempDirectory(cleanup);
  const dockerOptions = ['--network', await createInternalNetwork(cleanup), ...LOG_OPTIONS];
  const config = `defaults
    mode http
    timeout client 5m

frontend app
    bind :${SITE_PORT}
    http-request return status 200 content-type text/plain string ${SITE_BODY}
`;
  const app = { name: 'app', directory: join(directory, 'app'), config };
  const { name } = await startHaproxy(app, dockerOptions, cleanup);
  return { directory, container: name, dockerOptions };
}
