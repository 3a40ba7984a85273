import { z } from 'zod';
import type { AppRecord } from '../../app/record.ts';
import type { SummaryPort } from '../../generated/covey/v1/SummaryPort.ts';
import type { SummarySite } from '../../generated/covey/v1/SummarySite.ts';
import { unlessInvalid } from '../../lib/errors.ts';
import { argTexts, type Directive } from '../../render/caddyfile/ast.ts';
import { parseCaddyfile } from '../../render/caddyfile/parser.ts';

const serviceOf = (containers: AppRecord['ct'], container: string | undefined): string | undefined =>
  Object.keys(containers).find((service) => containers[service] === container);

const argumentsOf = (directives: readonly Directive[]): string[] =>
  directives.flatMap((each) => [...argTexts(each), ...argumentsOf(each.block ?? [])]);

/** Returns each site address of an app with each of the app's containers that its block names. */
export function servedSitesOf({ caddyfile, ct }: Pick<AppRecord, 'caddyfile' | 'ct'>): SummarySite[] {
  // The status reports an invalid Caddyfile.
  const sites = unlessInvalid(() => parseCaddyfile(caddyfile))?.sites ?? [];
  return sites.flatMap(({ addresses, directives }) =>
    [...new Set(argumentsOf(directives))].flatMap((argument) => {
      const [, container, port = 0] = /^(?:\w+:\/\/)?([\w.-]+)(?::(\d{1,5}))?\/?$/.exec(argument) ?? [];
      const service = serviceOf(ct, container);
      return service ? addresses.map(({ text: url }) => ({ url, service, port: Number(port) })) : [];
    }),
  );
}

const listenerSchema = z.object({
  frontend: z.object({ bind: z.array(z.string()) }),
  backends: z.array(z.object({ ct: z.string(), port: z.coerce.string() })),
});

/** Returns the ports that HAProxy opens for an app. Entries that share a listener open none. */
export function forwardedPortsOf({ haproxy, ct }: Pick<AppRecord, 'haproxy' | 'ct'>): SummaryPort[] {
  const listeners = Object.values(haproxy).flatMap((entry) => listenerSchema.safeParse(entry).data ?? []);
  return listeners.flatMap(({ frontend, backends }) => {
    const ports = new Set(frontend.bind.flatMap((bind) => /^\S*:([\d-]+)/.exec(bind)?.[1] ?? []));
    return [...ports].flatMap((published) =>
      backends.map((backend) => ({
        service: serviceOf(ct, backend.ct) ?? backend.ct,
        published,
        target: backend.port,
        protocol: 'tcp',
        reach: 'every-node',
      })),
    );
  });
}
