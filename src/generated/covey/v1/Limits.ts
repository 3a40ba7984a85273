// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A tenant's limits, which apply to all of their apps together. A quota of 0 means unlimited.
 */
export interface Limits {
  /**
   * Patterns for the repository URLs that the tenant may deploy from. `*` matches any characters
   * except "/", and `**` matches any characters. If empty, no repository is allowed.
   */
  'repositories'?: (string)[];
  /**
   * Host names that the tenant's sites may use. `*.example.com` matches all subdomains of
   * example.com. If empty, no host name is allowed.
   */
  'domains'?: (string)[];
  /**
   * Names of the nodes that the tenant's apps may use. If empty, all nodes are allowed.
   */
  'nodes'?: (string)[];
  /**
   * Maximum number of apps.
   */
  'apps'?: (number);
  /**
   * Maximum number of CPUs.
   */
  'cpus'?: (number | string);
  /**
   * Maximum memory, in bytes.
   */
  'memoryBytes'?: (number | string | Long);
  /**
   * Maximum size of the tenant's volumes and containers on each node, in bytes.
   */
  'diskBytes'?: (number | string | Long);
  /**
   * Maximum size of the tenant's images on each node, in bytes.
   */
  'imageBytes'?: (number | string | Long);
  /**
   * First port of the range that the tenant's apps may publish on the nodes. 0 means that they may
   * not publish any ports.
   */
  'firstPort'?: (number);
  /**
   * Last port of the range that the tenant's apps may publish on the nodes.
   */
  'lastPort'?: (number);
  /**
   * Docker runtime for all of the tenant's containers, such as "runsc" (gVisor). If empty, the
   * node's default runtime is used.
   */
  'runtime'?: (string);
}

/**
 * A tenant's limits, which apply to all of their apps together. A quota of 0 means unlimited.
 */
export interface Limits__Output {
  /**
   * Patterns for the repository URLs that the tenant may deploy from. `*` matches any characters
   * except "/", and `**` matches any characters. If empty, no repository is allowed.
   */
  'repositories': (string)[];
  /**
   * Host names that the tenant's sites may use. `*.example.com` matches all subdomains of
   * example.com. If empty, no host name is allowed.
   */
  'domains': (string)[];
  /**
   * Names of the nodes that the tenant's apps may use. If empty, all nodes are allowed.
   */
  'nodes': (string)[];
  /**
   * Maximum number of apps.
   */
  'apps': (number);
  /**
   * Maximum number of CPUs.
   */
  'cpus': (number);
  /**
   * Maximum memory, in bytes.
   */
  'memoryBytes': (number);
  /**
   * Maximum size of the tenant's volumes and containers on each node, in bytes.
   */
  'diskBytes': (number);
  /**
   * Maximum size of the tenant's images on each node, in bytes.
   */
  'imageBytes': (number);
  /**
   * First port of the range that the tenant's apps may publish on the nodes. 0 means that they may
   * not publish any ports.
   */
  'firstPort': (number);
  /**
   * Last port of the range that the tenant's apps may publish on the nodes.
   */
  'lastPort': (number);
  /**
   * Docker runtime for all of the tenant's containers, such as "runsc" (gVisor). If empty, the
   * node's default runtime is used.
   */
  'runtime': (string);
}
