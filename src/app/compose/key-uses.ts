// The columns of the table in `keys.ts`. The value `check` means that the result depends on the key's
// value, and that the column's reader has a function for it.

/**
 * The tenant policy (`app/tenant`).
 * - `unlisted`: denied like a key that the table does not have.
 * - `resolved`: allowed in a compose file. Compose resolves it, so it is denied in a model.
 * - `deny`: denied unless it is unset, with this advice.
 */
type TenantUse = 'allow' | 'check' | 'resolved' | 'unlisted' | { deny: string };

/**
 * The review of templates (`app/catalog/review`), which lists a project's access to its node.
 * - `as-tenant`: access, unless a tenant could use the same value.
 * - `access`: always access, like a key that the table does not have.
 */
type TemplateUse = 'allow' | 'check' | 'as-tenant' | 'access';

/**
 * Previews and isolated copies (`docker/preview`). A key that is rejected, for the given reason or as
 * `unlisted`, stops a preview. A copy runs without it.
 * - `rename`: kept, with the preview's domains in place of the app's.
 * - `node`: kept in a preview, and omitted from a copy, whose node may have other hardware.
 * - `omit`: omitted silently, or with a warning that gives this reason.
 */
type CopyUse =
  'keep' | 'check' | 'rename' | 'node' | 'omit' | 'unlisted' | { omit: string } | { reject: string };

export type KeyTrait =
  /** The catalog hides a template from tenants if this key breaks their rule, which reads short syntax too. */
  | 'filters-catalog'
  /** A change restarts nothing. The key only affects how the image is obtained, or whether the service runs. */
  | 'no-restart'
  /**
   * The key would give a one-off container the service's traffic, names or hooks, or make Compose get an
   * image or look for services that it does not start. Docker's DNS also resolves a `hostname`.
   */
  | 'not-one-off'
  /** A temporary copy is never built or stopped, and its labels could make other programs act on it. */
  | 'not-temporary'
  /** The value stays readable in a pinned file, because covey reads it without the app's variables. */
  | 'readable'
  /** `docker compose up` ignores the key. */
  | 'swarm-only';

/** A row of the table. If a mapping has no rows with a column, the row of its parent covers its keys. */
export interface KeyUse {
  tenant?: TenantUse;
  template?: TemplateUse;
  copy?: CopyUse;
  traits?: readonly KeyTrait[];
  /** Set if covey rejects the key for every app: the alternative. */
  unsupported?: string;
  /** Older engines ignore the key, or reject it only when the container is created. */
  engine?: {
    version: string;
    /** The minor version: 45 means API 1.45. */
    api: number;
    /** The values that need this version. Default: all that are set. */
    values?: readonly unknown[];
  };
}
