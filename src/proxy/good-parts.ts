import { join } from 'node:path';
import { z } from 'zod';
import { durableSchema } from '../app/durable.ts';
import { createJsonWriter } from '../lib/json-writer.ts';
import type { Logger } from '../lib/logger.ts';
import { loadState, logStateLoss } from '../lib/state-file.ts';
import type { CaddyApp } from '../render/caddy.ts';
import { readHaproxy } from '../render/haproxy/checks.ts';
import { type HaproxyConfigPart, haproxyPartName, splitHaproxyParts } from './swarm.ts';

/** The parts that the proxies last accepted, by app. */
export interface GoodParts {
  caddy: ReadonlyMap<string, CaddyApp>;
  /** Keyed by app name or `swarm/<key>`. */
  haproxy: ReadonlyMap<string, HaproxyConfigPart>;
  /** The app that owns each host. It retains the host if another app claims it too. */
  hosts: ReadonlyMap<string, string>;
}

/**
 * Persists the good parts across restarts, so that a quarantined app does not lose its live
 * configuration.
 */
export interface GoodPartsStore {
  /** Returns empty maps if nothing is stored or the file is unreadable. The latter is logged. */
  load(): Promise<GoodParts>;
  save(parts: GoodParts): Promise<void>;
}

const named = { name: z.string(), master: z.string(), maintenance: z.boolean() };
const hosts = z.array(z.string());
const balance = z
  .object({
    hosts,
    tlsHosts: hosts.default([]),
    upstreams: z.array(z.string()),
    isMaster: z.boolean(),
  })
  .optional();
const storedSchema = z.object({
  caddy: z.array(
    z.object({
      ...named,
      caddyfile: z.string(),
      containers: z.array(z.string()).optional(),
      hasSettings: z.boolean().optional(),
      balance,
      isAside: z.boolean().optional(),
      remoteSites: z
        .array(
          z.object({
            scheme: z.enum(['http', 'https']),
            host: z.string(),
            path: z.string().exactOptional(),
            app: z.string().exactOptional(),
          }),
        )
        .optional(),
      sharedHosts: hosts.optional(),
      checkedHosts: hosts.optional(),
      exactHosts: hosts.optional(),
      stoppedSites: z.array(z.int()).optional(),
      protectedSites: z.array(z.string()).optional(),
      addingSites: z.array(z.string()).optional(),
      publicSites: z.array(z.string()).optional(),
      addressRules: z
        .array(
          z.object({
            site: z.string(),
            from: z.array(z.string()),
            isAddressOnly: z.boolean(),
            requiresBoth: z.boolean().optional(),
          }),
        )
        .optional(),
      durable: durableSchema.optional(),
      traffic: z.object({ blocks: z.array(z.string()), limitedPaths: z.array(z.string()) }).optional(),
    }),
  ),
  haproxy: z.array(
    z.object({
      ...named,
      ip: z.string(),
      domains: z.array(z.string()),
      haproxy: z.unknown().transform((value) => readHaproxy(value)),
      balance: z
        .object({ nodes: z.array(z.string()), hosts, tlsHosts: hosts.default([]), checks: z.int() })
        .optional(),
      leadsTo: z.string().optional(),
      sendsTo: z.string().optional(),
      sharedHosts: z.array(z.object({ host: z.string(), rank: z.int(), isTls: z.boolean() })).optional(),
      waits: z.enum(['closed', 'open']).optional(),
      passesTo: z.string().optional(),
      isAside: z.boolean().optional(),
      ports: z.enum(['closed', 'open']).optional(),
      links: z.array(z.object({ id: z.string(), port: z.int() })).optional(),
      replicas: z.record(z.string(), z.int()).optional(),
      portRules: z.array(z.object({ port: z.int(), from: z.array(z.string()) })).optional(),
      published: z.array(z.string()).optional(),
      longer: z.number().optional(),
      spread: z
        .object({
          containers: z.array(z.string()),
          nodes: z.array(z.object({ name: z.string(), address: z.string() })),
        })
        .optional(),
    }),
  ),
  // Earlier versions stored neither of the following fields.
  swarm: z
    .array(
      z.object({
        key: z.string(),
        domains: z.array(z.string()),
        maintenance: z.boolean(),
        haproxy: z.unknown().transform((value) => readHaproxy(value, 'swarm')),
      }),
    )
    .default([]),
  hosts: z.array(z.tuple([z.string(), z.string()])).default([]),
});

export function createGoodPartsStore(directory: string, logger: Logger): GoodPartsStore {
  const path = join(directory, 'good-parts.json');
  const writeJson = createJsonWriter(path);
  return {
    load: async () => {
      const state = await loadState(path, {
        schema: storedSchema,
        loss: logStateLoss(logger, 'apps in quarantine lose their last working proxy configuration'),
      });
      const { caddy = [], haproxy = [], swarm = [], hosts = [] } = state ?? {};
      return {
        caddy: new Map(caddy.map((part) => [part.name, part])),
        haproxy: new Map([...haproxy, ...swarm].map((part) => [haproxyPartName(part), part])),
        hosts: new Map(hosts),
      };
    },
    save: async ({ caddy, haproxy, hosts }) => {
      const { apps, swarm } = splitHaproxyParts(haproxy);
      await writeJson({ caddy: [...caddy.values()], haproxy: apps, swarm, hosts: [...hosts] });
    },
  };
}
