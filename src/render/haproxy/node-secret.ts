import type { HaproxySettings } from './settings.ts';

/**
 * The type of the PROXY protocol field that carries the secret. It is in the range for custom use.
 */
const TLV_TYPE = 0xe5;

/**
 * Returns the options of a server that is another node. They send the client's address, and the
 * secret that makes the other node trust it.
 */
export const nodeServerOptions = ({ proof }: Pick<HaproxySettings, 'proof'>): string =>
  `send-proxy-v2${proof ? ` set-proxy-v2-tlv-fmt(${TLV_TYPE}) ${proof.secret}` : ''}`;

/**
 * Returns the rule that rejects connections to a node port without the secret, because they could
 * claim any client address. The rule is safe only inside `formatHaproxySection`, which rewrites the
 * fetch (`tlv.ts`).
 * @param isFromNode the condition that matches connections to the port for nodes
 * @param extraCondition a further condition for rejection, which exempts some traffic
 */
export const requireNodeSecret = (
  { proof }: Pick<HaproxySettings, 'proof'>,
  action: string,
  isFromNode: string,
  extraCondition = '',
): string[] =>
  proof?.isRequired
    ? [
        `${action} if ${isFromNode} !{ fc_pp_tlv(${TLV_TYPE}) -m str ${proof.secret} } ${extraCondition}`.trim(),
      ]
    : [];
