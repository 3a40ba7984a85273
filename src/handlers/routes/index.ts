export { isAssignedAddress } from './bind-addresses.ts';
export { missingAddressListWarnings } from './site-protection/address-rules.ts';
export { previewProtection, restoredAccess } from './site-protection/copies.ts';
export { assertRulesSupported } from './site-protection/rule-support.ts';
export { rulesOfNewTemplateApp } from './site-protection/template-rules.ts';
export { assertServesProtected, protectionWithRequested } from './site-protection/up-rules.ts';
