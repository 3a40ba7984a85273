import protobuf from 'protobufjs';
import { root } from './root.ts';

/** The declarations in proto/covey/v1 with their comments, in file order. */
export interface Protos {
  readonly services: readonly protobuf.Service[];
  readonly messages: readonly protobuf.Type[];
  readonly enums: readonly protobuf.Enum[];
}

/** Reads the same proto files as the peer, but keeps their comments. */
export function readProtos(): Protos {
  const protoRoot = new protobuf.Root();
  protoRoot.resolvePath = (_, name) => `${root}proto/${name}`;
  // protobufjs reads `//` comments only in the alternate mode.
  protoRoot.loadSync(['covey/v1/cluster.proto', 'covey/v1/peer.proto'], {
    keepCase: true,
    alternateCommentMode: true,
  });
  const all = descendantsOf(protoRoot.lookup('covey.v1'));
  return {
    services: all.filter((each) => each instanceof protobuf.Service),
    messages: all.filter((each) => each instanceof protobuf.Type),
    enums: all.filter((each) => each instanceof protobuf.Enum),
  };
}

/**
 * Returns the name of a message or an enum, prefixed with the enclosing message:
 * `StepProgress.State`.
 */
export function fullName({ name, parent }: protobuf.ReflectionObject): string {
  return parent instanceof protobuf.Type ? `${fullName(parent)}.${name}` : name;
}

/**
 * Returns the full names of the services, calls, fields and enum values without a comment. A
 * message needs none, because its fields describe it.
 */
export function findUncommented({ services, messages, enums }: Protos): string[] {
  const servicesAndCalls = [...services, ...services.flatMap((each) => each.methodsArray)];
  const fields = messages.flatMap((message) => message.fieldsArray);
  const values = enums.flatMap((each) =>
    Object.keys(each.values)
      .filter((value) => !each.comments[value])
      .map((value) => `${fullName(each)}.${value}`),
  );
  return [
    ...[...servicesAndCalls, ...fields]
      .filter(({ comment }) => !comment)
      .map((each) => each.fullName.slice(1)),
    ...values,
  ];
}

function descendantsOf(object: protobuf.ReflectionObject | null): protobuf.ReflectionObject[] {
  if (!(object instanceof protobuf.Namespace)) return [];
  return object.nestedArray.flatMap((each) => [each, ...descendantsOf(each)]);
}
