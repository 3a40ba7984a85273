// The table of all per-app settings. `x-covey`, the flags of `covey up`, the API, `covey app show`, the web UI,
// the history, cluster files, backups and the reference are made from it.

import type { z } from 'zod';
import { AUTOMATION_ROWS } from './automation-rows.ts';
import { FAILOVER_ROWS } from './failover-rows.ts';
import { LINK_ROW } from './link-row.ts';
import { PROTECT_ROW } from './protect-row.ts';
import { OVERRIDE_ROWS, PROJECT_ROWS, SOURCE_ROWS } from './release-rows.ts';
import type { SettingRow } from './row.ts';
import { TRAFFIC_ROWS } from './traffic-rows.ts';
import { VARIABLE_ROWS } from './variable-rows.ts';

/** A change is applied in this order. */
export const APP_SETTINGS = {
  ...SOURCE_ROWS,
  ...PROJECT_ROWS,
  ...VARIABLE_ROWS,
  protect: PROTECT_ROW,
  ...TRAFFIC_ROWS,
  links: LINK_ROW,
  ...FAILOVER_ROWS,
  ...AUTOMATION_ROWS,
  ...OVERRIDE_ROWS,
};

export type SettingKey = keyof typeof APP_SETTINGS;

/** An app's settings, or some of them. In a change, null resets a setting, and an absent one stays as it is. */
export type Description = {
  [Key in SettingKey]?: z.output<(typeof APP_SETTINGS)[Key]['schema']> | null | undefined;
};

export const SETTING_ROWS: readonly (SettingRow & { key: SettingKey })[] = Object.entries(APP_SETTINGS).map(
  ([key, row]) => ({ ...(row as SettingRow), key: key as SettingKey }),
);

/** Returns the keys of a schema for the settings that `isIncluded` selects. */
export const settingsShape = (isIncluded: (row: SettingRow) => unknown) =>
  Object.fromEntries(
    SETTING_ROWS.filter(isIncluded).map(({ key, schema, help }) => [key, schema.nullish().describe(help)]),
  ) as unknown as { [Key in SettingKey]: z.ZodOptional<z.ZodType<Description[Key]>> };
