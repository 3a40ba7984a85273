export { parseEventKinds } from './detect/cluster-event.ts';
export { receiverNameOf } from './webhooks/queue.ts';
