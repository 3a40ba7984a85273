export { isAssignedAddress } from './bind-addresses.ts';
export { missingAddressListWarnings } from './site-protection/address-rules.ts';
export {
  previewProtection,
  restoredProtection,
  withRequestedProtection,
} from './site-protection/deploys.ts';
export { assertServesProtected, protectionWithRequested } from './site-protection/up-rules.ts';
