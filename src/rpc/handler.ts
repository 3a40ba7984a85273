import type { handleBidiStreamingCall, handleServerStreamingCall, handleUnaryCall } from '@grpc/grpc-js';
import type { DeployScope } from '../access/deploy-token.ts';
import type { Tenant, UserRole } from '../access/people.ts';
import type { ClusterHandlers } from '../generated/covey/v1/Cluster.ts';
import type { PeerHandlers } from '../generated/covey/v1/Peer.ts';

/** The role of a certificate from the cluster's CA. It is stored in the subject's OU. */
export type CertificateRole = 'peer' | 'operator';

/**
 * The identity of a caller. It is first read from the certificate's CN and OU, and then resolved
 * against the cluster's users.
 */
export interface Caller {
  /** The name for the history and logs. It includes the token that the caller used, if any. */
  name: string;
  role: CertificateRole | UserRole;
  /** Set if covey itself has decided on the operation, so that it changes no user's choice. */
  isAutomatic?: boolean | undefined;
  /** The plain user name. This and `tokenId` are set after authentication. */
  user?: string | undefined;
  tokenId?: string | undefined;
  /** Set if the token can only deploy one app. The role then grants nothing else. */
  deployScope?: DeployScope | undefined;
  /** Set if the role comes from the person's groups at the identity provider. */
  fromGroups?: boolean | undefined;
  /** See `AuthenticatedCaller`. */
  sites?: readonly string[] | undefined;
  email?: string | undefined;
  /** Set for a tenant, who can see and change only their own apps. */
  tenant?: Tenant | undefined;
}

/**
 * Returns the caller that a certificate or token belongs to.
 * @throws CoveyError `denied` for an invalid, expired or revoked token, or a blocked user;
 * `unavailable` if the users are not loaded yet, which does not cancel running calls
 */
export type AuthenticateCaller = (credentials: { certificate: Caller } | { token: string }) => Caller;

/** Authentication beyond the default, which admits every certificate from the cluster's CA. */
export interface Admission {
  /**
   * Authenticates a caller. The default trusts the certificate's identity and rejects all tokens.
   */
  recognise?: AuthenticateCaller | undefined;
  /**
   * Returns whether any token exists. While there is none, a client without a certificate is
   * rejected in the TLS handshake, and a token that accompanies a certificate is ignored.
   */
  acceptsTokens?: (() => boolean) | undefined;
  /**
   * Is called once to register `listener`, which must run after each change of permissions and when
   * a token expires. The listener authenticates all running calls again. It cancels a call with
   * `denied` if its caller is now rejected, or has another name, role or tenant than at the start.
   */
  onRightsChanged?: ((listener: () => void) => void) | undefined;
}

export interface CallContext {
  /**
   * Aborts if the caller disconnects or is revoked, the deadline expires, or the peer shuts down.
   */
  signal: AbortSignal;
  /** The authenticated caller. Over plaintext, every caller has the peer role. */
  caller: Caller;
}

/** Is called when a call starts. The returned function receives the call's final gRPC status. */
export type WatchCall = (path: string) => (status: string) => void;

/** Handles a unary call. Throw a CoveyError to reject it. */
export type UnaryHandler<Req, Res> = (request: Req, call: CallContext) => Promise<Res>;

/**
 * Handles a server-streaming call. The next message is pulled only when the stream can accept it.
 */
export type StreamHandler<Req, Res> = (request: Req, call: CallContext) => AsyncIterable<Res>;

/** Handles a bidirectional call. `requests` finishes when the caller closes its stream. */
export type DuplexHandler<Req, Res> = (requests: AsyncIterable<Req>, call: CallContext) => AsyncIterable<Res>;

type HandlersOf<Service> = {
  [Name in keyof Service as string extends Name
    ? never
    : Name]: Service[Name] extends handleServerStreamingCall<infer Req, infer Res>
    ? StreamHandler<Req, Res>
    : Service[Name] extends handleBidiStreamingCall<infer Req, infer Res>
      ? DuplexHandler<Req, Res>
      : Service[Name] extends handleUnaryCall<infer Req, infer Res>
        ? UnaryHandler<Req, Res>
        : never;
};

export interface RpcHandlers {
  Cluster: HandlersOf<ClusterHandlers>;
  Peer: HandlersOf<PeerHandlers>;
}
