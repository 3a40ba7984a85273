import { z } from 'zod';
import { appNetworkOf, tenantNetworkOf } from '../../access/people.ts';
import type { ProjectModel } from '../../app/compose/model.ts';
import { scopedName } from '../scoped-names.ts';
import { PREVIEW_NOTES, previewNotesSchema } from './model.ts';
import { offlineNetworkOwner, removeOfflineSettings, withOfflineSettings } from './offline.ts';

/** The key in a pinned file with the original names of the preview's external networks. */
const PINNED_KEY = 'x-covey-preview';

/**
 * Compose does not recreate a stopped container if only the name of its network has changed. This
 * label makes it recreate the containers of a preview that ran on the shared network before.
 */
const NETWORK_LABEL = 'covey.preview-network';

const originalSchema = z.object({ networks: z.record(z.string(), z.string()) });

/**
 * A preview's network is managed like a tenant's: created on demand, joined by Caddy, and removed
 * when unused. This is the name that stands for the tenant. No user name starts with "_".
 */
const networkOwner = (project: string, offline: boolean): string =>
  offline ? offlineNetworkOwner(project) : `_preview-${project}`;

/**
 * Moves a pinned preview from the network that all apps share to a network of its own, where no
 * name or address leads to another app. Links the live app's names to the preview's own services.
 */
export function withPreviewNetwork(pinned: ProjectModel, offline = false): ProjectModel {
  const { [PREVIEW_NOTES]: notes, ...model } = structuredClone(pinned);
  const project = `${model.name}`;
  const { names } = previewNotesSchema.parse(notes ?? {});
  const original: Record<string, string> = {};
  for (const [key, network] of Object.entries(model.networks ?? {})) {
    if (!network?.external || network.name === appNetworkOf(project)) continue;
    original[key] = network.name ?? key;
    network.name = tenantNetworkOf(networkOwner(project, offline));
  }
  for (const service of Object.values(model.services)) {
    if (Object.keys(service.networks ?? {}).length === 0) continue;
    service.labels = { ...service.labels, [NETWORK_LABEL]: 'own' };
    const existing = service.external_links ?? [];
    const linked = [...(service.links ?? []), ...existing].map((link) => link.split(':').at(-1));
    // Docker matches links case-sensitively, and most programs look names up in lower case.
    const links = Object.entries(names).flatMap(([name, target]) =>
      [name, name.toLowerCase()]
        .filter((alias) => !linked.includes(alias))
        .map((alias) => `${scopedName(project, target)}:${alias}`),
    );
    service.external_links = [...new Set([...existing, ...links])];
  }
  return { ...(offline ? withOfflineSettings(model) : model), [PINNED_KEY]: { networks: original } };
}

/** Restores the network names that `withPreviewNetwork` replaced. Other models are unchanged. */
export function withoutPreviewNetwork(pinned: ProjectModel): ProjectModel {
  const original = originalSchema.safeParse(pinned[PINNED_KEY]).data;
  if (original === undefined) return pinned;
  const { [PINNED_KEY]: _, ...model } = structuredClone(pinned);
  for (const [key, network] of Object.entries(model.networks ?? {}))
    if (network) network.name = original.networks[key] ?? network.name;
  for (const service of Object.values(model.services)) {
    delete service.labels?.[NETWORK_LABEL];
    if (Object.keys(service.labels ?? {}).length === 0) delete service.labels;
  }
  removeOfflineSettings(model);
  return model;
}
