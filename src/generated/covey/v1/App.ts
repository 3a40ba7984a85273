// Original file: proto/covey/v1/cluster.proto

import type { BalancedNode as _covey_v1_BalancedNode, BalancedNode__Output as _covey_v1_BalancedNode__Output } from '../../covey/v1/BalancedNode.ts';
import type { Following as _covey_v1_Following, Following__Output as _covey_v1_Following__Output } from '../../covey/v1/Following.ts';
import type { Trial as _covey_v1_Trial, Trial__Output as _covey_v1_Trial__Output } from '../../covey/v1/Trial.ts';
import type { Quorum as _covey_v1_Quorum, Quorum__Output as _covey_v1_Quorum__Output } from '../../covey/v1/Quorum.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * A deployed app.
 */
export interface App {
  /**
   * Name of the app, for example "foobar_master.ddb14".
   */
  'name'?: (string);
  /**
   * URL of the app's git repository, as specified in the deploy.
   */
  'repo'?: (string);
  /**
   * Branch or tag.
   */
  'branch'?: (string);
  /**
   * Node that runs the app.
   */
  'master'?: (string);
  /**
   * Node that stores the app's replicas. Empty if there is none.
   */
  'slave'?: (string);
  /**
   * ID of the current release. Empty if the Python handler wrote the record without one.
   */
  'deployId'?: (string);
  /**
   * Time of the deploy in UTC, in the record's format: `%Y-%m-%dT%H%M%S.%f`.
   */
  'deployDate'?: (string);
  /**
   * The app's site addresses.
   */
  'urls'?: (string)[];
  /**
   * Full names of the app's volumes.
   */
  'volumes'?: (string)[];
  /**
   * True if the app is in maintenance mode, so its sites show the maintenance page.
   */
  'maintenance'?: (boolean);
  /**
   * Generation of the app's record (Consul's ModifyIndex).
   */
  'generation'?: (number | string | Long);
  /**
   * Reason why the record cannot be read or served. Empty if there is no error.
   */
  'error'?: (string);
  /**
   * Nodes that run the app's services with the label `covey.nodes`, starting with the master. Empty
   * if the app runs only on its master.
   */
  'balanced'?: (_covey_v1_BalancedNode)[];
  /**
   * Locations of data that exists only on the master, even if the app has a slave: full volume
   * names, host directories, and "service:/path" for anonymous volumes. Records written by older
   * versions do not contain this information.
   */
  'unreplicated'?: (string)[];
  /**
   * Tenant that owns the app. Empty for an operator's app, and if the caller is the tenant.
   */
  'owner'?: (string);
  /**
   * For a tenant's app, the total CPU limit of its services, in CPUs. 0 for an operator's app.
   */
  'cpus'?: (number | string);
  /**
   * For a tenant's app, the total memory limit of its services, in bytes. 0 for an operator's app.
   */
  'memoryBytes'?: (number | string | Long);
  /**
   * The app's automatic deploys. Not set if they are off.
   */
  'following'?: (_covey_v1_Following | null);
  /**
   * Set if the app is a preview. Its `label` is always empty here.
   */
  'trial'?: (_covey_v1_Trial | null);
  /**
   * The app's quorum services, which have the label `covey.quorum`.
   */
  'quorum'?: (_covey_v1_Quorum)[];
  /**
   * True if all of the app's services are quorum services, so the master runs the same services as
   * the other nodes.
   */
  'even'?: (boolean);
  /**
   * "live" if all services are running. "degraded" if a service, a container or one of the app's
   * nodes has failed while others are running. "down" if no container is running or the master has
   * failed. "unknown" if the master's peer is unreachable. Empty if the record is unreadable, and
   * from peers before 0.3.0.
   */
  'state'?: (string);
}

/**
 * A deployed app.
 */
export interface App__Output {
  /**
   * Name of the app, for example "foobar_master.ddb14".
   */
  'name': (string);
  /**
   * URL of the app's git repository, as specified in the deploy.
   */
  'repo': (string);
  /**
   * Branch or tag.
   */
  'branch': (string);
  /**
   * Node that runs the app.
   */
  'master': (string);
  /**
   * Node that stores the app's replicas. Empty if there is none.
   */
  'slave': (string);
  /**
   * ID of the current release. Empty if the Python handler wrote the record without one.
   */
  'deployId': (string);
  /**
   * Time of the deploy in UTC, in the record's format: `%Y-%m-%dT%H%M%S.%f`.
   */
  'deployDate': (string);
  /**
   * The app's site addresses.
   */
  'urls': (string)[];
  /**
   * Full names of the app's volumes.
   */
  'volumes': (string)[];
  /**
   * True if the app is in maintenance mode, so its sites show the maintenance page.
   */
  'maintenance': (boolean);
  /**
   * Generation of the app's record (Consul's ModifyIndex).
   */
  'generation': (number);
  /**
   * Reason why the record cannot be read or served. Empty if there is no error.
   */
  'error': (string);
  /**
   * Nodes that run the app's services with the label `covey.nodes`, starting with the master. Empty
   * if the app runs only on its master.
   */
  'balanced': (_covey_v1_BalancedNode__Output)[];
  /**
   * Locations of data that exists only on the master, even if the app has a slave: full volume
   * names, host directories, and "service:/path" for anonymous volumes. Records written by older
   * versions do not contain this information.
   */
  'unreplicated': (string)[];
  /**
   * Tenant that owns the app. Empty for an operator's app, and if the caller is the tenant.
   */
  'owner': (string);
  /**
   * For a tenant's app, the total CPU limit of its services, in CPUs. 0 for an operator's app.
   */
  'cpus': (number);
  /**
   * For a tenant's app, the total memory limit of its services, in bytes. 0 for an operator's app.
   */
  'memoryBytes': (number);
  /**
   * The app's automatic deploys. Not set if they are off.
   */
  'following': (_covey_v1_Following__Output | null);
  /**
   * Set if the app is a preview. Its `label` is always empty here.
   */
  'trial': (_covey_v1_Trial__Output | null);
  /**
   * The app's quorum services, which have the label `covey.quorum`.
   */
  'quorum': (_covey_v1_Quorum__Output)[];
  /**
   * True if all of the app's services are quorum services, so the master runs the same services as
   * the other nodes.
   */
  'even': (boolean);
  /**
   * "live" if all services are running. "degraded" if a service, a container or one of the app's
   * nodes has failed while others are running. "down" if no container is running or the master has
   * failed. "unknown" if the master's peer is unreachable. Empty if the record is unreadable, and
   * from peers before 0.3.0.
   */
  'state': (string);
}
