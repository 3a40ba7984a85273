import { loadNodeConfig } from '../../src/config/load.ts';

/** Like `loadNodeConfig`, without the origins. */
export const loadConfig = (sources: Parameters<typeof loadNodeConfig>[0] = {}) =>
  loadNodeConfig(sources).config;
