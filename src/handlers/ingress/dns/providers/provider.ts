export type RecordType = 'A' | 'AAAA' | 'CNAME' | 'TXT';

/** Cloudflare's proxy, or an alias such as that of Route 53. */
export type RecordFeature = 'proxy' | 'alias';

export interface RecordSetId {
  /** The full name in lower case, without a final dot. */
  name: string;
  type: RecordType;
}

/** All records of one name and type. `values` is empty if there are none. */
export interface RecordSet extends RecordSetId {
  /** TXT values have no quotes. */
  values: readonly string[];
  /** In seconds. It is 0 if the set is empty or the provider reports no TTL. */
  ttl: number;
  /** A feature of the provider that the records use, and that plain records would lose. */
  feature?: RecordFeature;
}

/** Adds or removes one value. The other values of the set stay. */
export interface RecordChange extends RecordSetId {
  action: 'add' | 'remove';
  value: string;
  /** In seconds. */
  ttl: number;
}

/**
 * Access to one DNS zone. Every call has a deadline, and no error contains a credential. After an
 * error, a change may or may not have been applied.
 */
export interface DnsProvider {
  /** Returns a set for each ID, in order. A name that only a wildcard matches has no records. */
  read(ids: readonly RecordSetId[], signal: AbortSignal): Promise<RecordSet[]>;
  /** Applies the changes in order. Adding an existing value or removing a missing one succeeds. */
  change(changes: readonly RecordChange[], signal: AbortSignal): Promise<void>;
  /**
   * Replaces the sets in one transaction, if the zone still has exactly the values of `expected`.
   * Returns false otherwise. Only RFC 2136 supports this.
   */
  replaceIf?(expected: RecordSet, sets: readonly RecordSet[], signal: AbortSignal): Promise<boolean>;
}
