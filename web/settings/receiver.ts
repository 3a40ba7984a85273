/** A receiver of notifications as the user types it. */
export interface ReceiverForm {
  type: 'slack' | 'email' | 'ntfy' | 'matrix' | 'json';
  url: string;
  secret: string;
  /** The kinds of events, separated by commas or spaces. */
  kinds: string;
  from: string;
  to: string;
  user: string;
}

export const NEW_RECEIVER: ReceiverForm = {
  type: 'slack',
  url: '',
  secret: '',
  kinds: 'problem, node.lost, node.back, app.takeover, operation.failed',
  from: '',
  to: '',
  user: '',
};

export const isReceiverUrl = ({ type, url }: ReceiverForm): boolean =>
  (type === 'email' ? /^smtps?:\/\/\S+$/ : /^https?:\/\/\S+$/).test(url.trim());

const splitList = (text: string) => text.split(/[\s,]+/).filter(Boolean);

/** Returns the value of the setting `webhooks.NAME`, without the fields of other types. */
export function serializeReceiver({ type, url, secret, kinds, from, to, user }: ReceiverForm): string {
  const fields = {
    url: url.trim(),
    kinds: splitList(kinds),
    ...(type !== 'slack' && { secret }),
    ...(type === 'email' ? { from: from.trim(), to: splitList(to), user: user.trim() } : { format: type }),
  };
  return JSON.stringify(Object.fromEntries(Object.entries(fields).filter(([, value]) => value.length > 0)));
}
