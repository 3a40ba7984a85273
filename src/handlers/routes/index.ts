export { isAssignedAddress } from './bind-addresses.ts';
export { missingAddressListWarnings } from './site-protection/address-rules.ts';
export {
  assertServesProtected,
  previewProtection,
  protectionWithRequested,
  restoredProtection,
  withRequestedProtection,
} from './site-protection/deploys.ts';
