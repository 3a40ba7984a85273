export { isAssignedAddress } from './bind-addresses.ts';
export { previewProtection, restoredAccess } from './site-protection/copies.ts';
export { assertProtectionInEffect } from './site-protection/protect.ts';
export { protectPreviews } from './site-protection/protect-previews.ts';
export { rulesOfNewTemplateApp } from './site-protection/template-rules.ts';
export { assertServesProtected, protectionWithRequested } from './site-protection/up-rules.ts';
