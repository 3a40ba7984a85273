import type { z } from 'zod';
import type { Delegator } from '../../access/delegation.ts';
import type { AppLink } from '../links.ts';
import type { AppRecord, NamedRecord } from '../record.ts';
import type { AppVariable } from '../settings/variables.ts';

/** Everything from which an app's settings are read. */
export interface AppState extends NamedRecord {
  /** The values of the app's own Consul keys, by `SettingRow.keyPrefix`. */
  keys: Readonly<Record<string, string | undefined>>;
  /** The values are empty unless they were loaded from the vault. */
  variables: readonly AppVariable[];
  /** All apps of the cluster. */
  apps: readonly NamedRecord[];
  targetOf(link: AppLink): NamedRecord | undefined;
}

export interface WriteContext {
  caller: Delegator | undefined;
  /** The tenant whose limits apply to the change. */
  tenant: string | undefined;
  isClusterTooSmall: boolean;
  /** In Unix milliseconds. */
  now: number;
}

/** One per-app setting. Its value has the same form in `x-covey`, in the API and in a cluster file. */
export interface SettingRow<Value = unknown> {
  /** One sentence for the reference and the JSON Schema. */
  help: string;
  /** A value in YAML. */
  example: string;
  /** The page in docs/guides, without its extension. */
  guide: string;
  /** A change of a `release` setting is a deploy, and a rollback reverts it. An `app` setting outlives releases. */
  lifetime: 'release' | 'app';
  /**
   * The effect of the key in `x-covey`. A setting that selects the compose file has none.
   * - `default`: it applies unless a value is stored. Lists are joined.
   * - `merged`: a deploy stores whatever has changed in the key since the previous release.
   * - `first-deploy`: it applies to a new app only.
   */
  compose?: 'default' | 'merged' | 'first-deploy';
  /** The option of `covey up` with its help. Any other setting is changed with `--set`. */
  flag?: readonly [flags: string, help: string];
  schema: z.ZodType<Value>;
  /** Returns the stored value, with its secrets. A `merged` setting always has one. */
  read(state: AppState): Value | undefined;
  /** Returns the state with this value, or without one. Absent for the source. Errors: CoveyError. */
  write?(state: AppState, value: Value | undefined, context: WriteContext): AppState | Promise<AppState>;
  /** Returns the value of a `merged` setting that nobody has chosen. */
  fallback?(state: AppState): Value;
  /** Returns the value with `HIDDEN` in place of each secret. `write` retains those secrets. */
  conceal?(value: Value): Value;
  /** Returns the parts that a difference lists, by their text. Default: the items of a list, or the value. */
  itemsOf?(value: Value): [text: string, content: unknown][];
  /** Identifies an item of a `merged` list. */
  idOf?(item: Value extends readonly (infer Item)[] ? Item : never): string;
  /** The record fields of an `app` setting, which a restore of the app brings back. */
  fields?: readonly (keyof AppRecord)[];
  /** Set instead if the setting is in a Consul key of its own. */
  keyPrefix?: string;
  /** True if an ordinary app that is restored under another name gets this `app` setting too. */
  isCopied?: boolean;
}

/** Infers the type of the value from the schema. */
export const defineSetting = <Value>(
  row: SettingRow<Value> & { schema: z.ZodType<Value> },
): SettingRow<Value> => row;

/** Stands for a secret value. */
export const HIDDEN = '(secret)';

export const withFields = (state: AppState, fields: Partial<AppRecord>): AppState => ({
  ...state,
  record: { ...state.record, ...fields },
});

export const unlessEmpty = <Value extends object>(value: Value | undefined): Value | undefined =>
  value && Object.keys(value).length > 0 ? value : undefined;
