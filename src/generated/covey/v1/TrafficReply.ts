// Original file: proto/covey/v1/cluster.proto

import type { SiteTraffic as _covey_v1_SiteTraffic, SiteTraffic__Output as _covey_v1_SiteTraffic__Output } from '../../covey/v1/SiteTraffic.ts';
import type { ServiceUse as _covey_v1_ServiceUse, ServiceUse__Output as _covey_v1_ServiceUse__Output } from '../../covey/v1/ServiceUse.ts';
import type { HeldCertificate as _covey_v1_HeldCertificate, HeldCertificate__Output as _covey_v1_HeldCertificate__Output } from '../../covey/v1/HeldCertificate.ts';
import type { PastUse as _covey_v1_PastUse, PastUse__Output as _covey_v1_PastUse__Output } from '../../covey/v1/PastUse.ts';
import type { Long } from '@grpc/proto-loader';

export interface TrafficReply {
  /**
   * The sites that received requests, busiest first.
   */
  'sites'?: (_covey_v1_SiteTraffic)[];
  /**
   * Start of the last ten-minute interval in the series, in Unix milliseconds.
   */
  'since'?: (number | string | Long);
  /**
   * Current resource usage of the running services, sorted by node and service.
   */
  'services'?: (_covey_v1_ServiceUse)[];
  /**
   * One line for each node that could not be queried, with the reason.
   */
  'problems'?: (string)[];
  /**
   * The certificates that Caddy has for the app's sites, sorted by host.
   */
  'certificates'?: (_covey_v1_HeldCertificate)[];
  /**
   * The app's resource usage over the last 24 hours, for each node.
   */
  'past'?: (_covey_v1_PastUse)[];
}

export interface TrafficReply__Output {
  /**
   * The sites that received requests, busiest first.
   */
  'sites': (_covey_v1_SiteTraffic__Output)[];
  /**
   * Start of the last ten-minute interval in the series, in Unix milliseconds.
   */
  'since': (number);
  /**
   * Current resource usage of the running services, sorted by node and service.
   */
  'services': (_covey_v1_ServiceUse__Output)[];
  /**
   * One line for each node that could not be queried, with the reason.
   */
  'problems': (string)[];
  /**
   * The certificates that Caddy has for the app's sites, sorted by host.
   */
  'certificates': (_covey_v1_HeldCertificate__Output)[];
  /**
   * The app's resource usage over the last 24 hours, for each node.
   */
  'past': (_covey_v1_PastUse__Output)[];
}
