export { assertAppNameVacant, reserveAppName } from './app-names.ts';
export { diskUsageOf } from './disk-quota.ts';
export type { TenantsFeature } from './feature.ts';
export { loadTenantLimits } from './node-tenants.ts';
export {
  type AppOwner,
  admittedCommitsOf,
  appWithOwnerOf,
  checkOwnerQuotas,
  foreignContainerNames,
  loadAppOwner,
  resolveAppIdentity,
  tenantOriginalOf,
} from './ownership.ts';
