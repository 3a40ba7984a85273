export { loadSettingsDocument } from './document.ts';
export { type CatalogAddress, parseCatalogSetting } from './values/catalog.ts';
export { parseLimitsSetting } from './values/parse.ts';
