import { projectOf } from '../../app/identity.ts';
import { type ClusterView, type RecordedApp, recordedAppsIn, recordOf } from '../../cluster/view.ts';
import { renamedBackendsOf } from '../../render/haproxy/proxy-names.ts';

/**
 * Returns the view to apply after a rename. Requests were held under the app's old name, and need its
 * sockets to continue. Until the hold is deleted, that name therefore remains as an app without
 * routes, and the new name shares the hold.
 */
export function withHoldsOfRenamedApps(view: ClusterView): ClusterView {
  if (!view.holds?.size) return view;
  const holds = new Map(view.holds);
  const placeholders = new Map<string, RecordedApp>();
  for (const app of recordedAppsIn(view)) {
    const { name, record, index } = app;
    const former = record.former_names?.at(-1)?.name ?? '';
    const hold = view.holds.get(former);
    if (hold === undefined || hold.node !== record.master) continue;
    // The old record is still in the view if the new one has arrived before the destroyed marker.
    const other = recordOf(view, former);
    if (other && other.deploy_id !== record.previous_deploy_id) continue;
    // Any other hold belongs to a new app with the old name.
    if (hold.operation !== record.deploy_id) continue;
    const withoutRoutes = {
      ...record,
      domains: [],
      urls: '',
      caddyfile: '',
      haproxy: {},
      ct: {},
      protection: null,
      links: null,
      former_names: null,
    };
    placeholders.set(former, { name: former, index, record: withoutRoutes });
    if (!holds.has(name)) holds.set(name, { ...hold, exitKeys: formerExitKeys(former, app) });
  }
  if (placeholders.size === 0) return view;
  const apps = [...view.apps.filter(({ name }) => !placeholders.has(name)), ...placeholders.values()];
  return { ...view, apps, holds };
}

/** Returns the key of the exit that each backend's held connections are waiting for. */
function formerExitKeys(former: string, { name, record }: RecordedApp): Record<string, string> {
  const backends = renamedBackendsOf(record.haproxy, projectOf(name), projectOf(former));
  return Object.fromEntries(backends.map(({ current, before }) => [current, `${former} ${before}`]));
}
