export { isAssignedAddress } from './bind-addresses.ts';
export {
  assertServesSites,
  previewProtection,
  protectionWithSites,
  restoredProtection,
  withRequestedProtection,
} from './site-protection/deploys.ts';
