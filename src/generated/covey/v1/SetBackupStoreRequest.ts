// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

export interface SetBackupStoreRequest {
  /**
   * A directory, or an "sftp:", "rest:" or "s3:" URL in restic's format. If empty, the URL, the
   * password and the credentials are unchanged.
   */
  'url'?: (string);
  /**
   * Password of the restic repository, at least 8 characters.
   */
  'password'?: (string);
  /**
   * Credentials for the store, keyed by restic's environment variables: AWS_ACCESS_KEY_ID,
   * AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN, AWS_DEFAULT_REGION, RESTIC_REST_USERNAME,
   * RESTIC_REST_PASSWORD, and RESTIC_CACERT (the path of a CA certificate on every node).
   */
  'credentials'?: ({[key: string]: string});
  /**
   * Interval between backups of an app, such as "1d", or "off". If empty, the setting is unchanged.
   */
  'every'?: (string);
  /**
   * Retention pattern for backups, such as "1d:1w:4w:1y". If empty, the setting is unchanged.
   */
  'keep'?: (string);
  /**
   * Upload limit for each node, in KiB per second. 0 means unlimited. If not set, the setting is
   * unchanged.
   */
  'limit'?: (number | string | Long);
  /**
   * If true, a store that contains another cluster's backups is accepted, and this cluster treats
   * them as its own.
   */
  'adopt'?: (boolean);
  /**
   * Hours during which scheduled backups may start, such as "22:00-06:00". "none" removes the
   * restriction. If empty, the setting is unchanged.
   */
  'between'?: (string);
  /**
   * IANA time zone of `between`, such as "Europe/Berlin". Defaults to UTC.
   */
  'zone'?: (string);
  /**
   * Interval between test restores, such as "7d", or "off". If empty, the setting is unchanged.
   */
  'prove'?: (string);
  '_limit'?: "limit";
}

export interface SetBackupStoreRequest__Output {
  /**
   * A directory, or an "sftp:", "rest:" or "s3:" URL in restic's format. If empty, the URL, the
   * password and the credentials are unchanged.
   */
  'url': (string);
  /**
   * Password of the restic repository, at least 8 characters.
   */
  'password': (string);
  /**
   * Credentials for the store, keyed by restic's environment variables: AWS_ACCESS_KEY_ID,
   * AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN, AWS_DEFAULT_REGION, RESTIC_REST_USERNAME,
   * RESTIC_REST_PASSWORD, and RESTIC_CACERT (the path of a CA certificate on every node).
   */
  'credentials': ({[key: string]: string});
  /**
   * Interval between backups of an app, such as "1d", or "off". If empty, the setting is unchanged.
   */
  'every': (string);
  /**
   * Retention pattern for backups, such as "1d:1w:4w:1y". If empty, the setting is unchanged.
   */
  'keep': (string);
  /**
   * Upload limit for each node, in KiB per second. 0 means unlimited. If not set, the setting is
   * unchanged.
   */
  'limit'?: (number);
  /**
   * If true, a store that contains another cluster's backups is accepted, and this cluster treats
   * them as its own.
   */
  'adopt': (boolean);
  /**
   * Hours during which scheduled backups may start, such as "22:00-06:00". "none" removes the
   * restriction. If empty, the setting is unchanged.
   */
  'between': (string);
  /**
   * IANA time zone of `between`, such as "Europe/Berlin". Defaults to UTC.
   */
  'zone': (string);
  /**
   * Interval between test restores, such as "7d", or "off". If empty, the setting is unchanged.
   */
  'prove': (string);
  '_limit'?: "limit";
}
