import type {
  IDescriptorProto,
  IEnumDescriptorProto,
  IFieldDescriptorProto,
  IFileDescriptorProto,
  IOneofDescriptorProto,
} from 'protobufjs/ext/descriptor.js';

type Field = IFieldDescriptorProto & { jsonName?: string; proto3Optional?: boolean };
type Message = IDescriptorProto;
type Enum = IEnumDescriptorProto & { reservedRange?: { start?: number; end?: number }[] };
type Declared = { file: string; kind: 'message' | 'enum' | 'service'; mapEntry?: boolean };

const REPEATED = 3;
const MESSAGE = 11;
const ENUM = 14;
// The types that a map key can have: integers, bool and string.
const KEY_TYPES = [3, 4, 5, 6, 7, 8, 9, 13, 15, 16, 17, 18];

/**
 * Returns the problems that a strict parser, such as Go's, would find in these file descriptors.
 * The list must include all their dependencies. The checks follow the rules of descriptor.proto and
 * proto3, and share no code with the descriptor generator.
 */
export function descriptorProblems(files: readonly IFileDescriptorProto[]): string[] {
  const problems: string[] = [];
  const declared = new Map<string, Declared>();
  const names = new Set<string>();

  const claim = (name: string) => {
    if (names.has(name)) problems.push(`${name} is declared twice`);
    names.add(name);
  };
  const declare = (name: string, declaration: Declared) => {
    claim(name);
    declared.set(name, declaration);
  };
  const declareEnum = (file: string, scope: string, type: Enum) => {
    declare(`${scope}.${type.name}`, { file, kind: 'enum' });
    // An enum value is declared in the scope that contains the enum, not inside the enum.
    for (const value of type.value ?? []) claim(`${scope}.${value.name}`);
  };
  const declareMessage = (file: string, scope: string, message: Message) => {
    const name = `${scope}.${message.name}`;
    declare(name, { file, kind: 'message', mapEntry: message.options?.mapEntry === true });
    for (const each of [...(message.field ?? []), ...(message.oneofDecl ?? [])])
      claim(`${name}.${each.name}`);
    for (const each of message.nestedType ?? []) declareMessage(file, name, each);
    for (const each of message.enumType ?? []) declareEnum(file, name, each);
  };
  for (const file of files) {
    const scope = file.package ? `.${file.package}` : '';
    for (const each of file.messageType ?? []) declareMessage(file.name ?? '', scope, each);
    for (const each of file.enumType ?? []) declareEnum(file.name ?? '', scope, each);
    for (const each of file.service ?? [])
      declare(`${scope}.${each.name}`, { file: file.name ?? '', kind: 'service' });
  }
  for (const file of files) problems.push(...problemsOfFile(file, files, declared));
  return problems;
}

function problemsOfFile(
  file: IFileDescriptorProto,
  files: readonly IFileDescriptorProto[],
  declared: ReadonlyMap<string, Declared>,
): string[] {
  const problems: string[] = [];
  const check = (isValid: boolean, problem: string) => isValid || problems.push(`${file.name}: ${problem}`);
  const dependencies: string[] = file.dependency ?? [];
  const used = new Set<string>();

  const refer = (location: string, name: string | undefined, kind: Declared['kind']) => {
    const found = declared.get(name ?? '');
    check(name?.startsWith('.') === true, `${location}: ${name} is no full name`);
    check(found?.kind === kind, `${location}: ${name} is no ${kind}`);
    if (found && found.file !== file.name) used.add(found.file);
  };

  const checkField = (scope: string, message: Message, field: Field) => {
    const location = `${scope}.${field.name}`;
    const { number = 0, type = 0, typeName } = field;
    check(
      number >= 1 && number < 2 ** 29 && !(number >= 19_000 && number < 20_000),
      `${location}: its number`,
    );
    check(type >= 1 && type <= 18 && type !== 10, `${location}: its type ${type}`);
    check(field.label === 1 || field.label === REPEATED, `${location}: its label ${field.label}`);
    check((field.jsonName ?? '') !== '', `${location}: no json_name`);
    for (const { start = 0, end = 0 } of message.reservedRange ?? [])
      check(number < start || number >= end, `${location}: its number is reserved`);
    check(!message.reservedName?.includes(field.name ?? ''), `${location}: its name is reserved`);
    if (type !== MESSAGE && type !== ENUM)
      return check(!typeName, `${location}: a type's name with type ${type}`);
    refer(location, typeName, type === ENUM ? 'enum' : 'message');
    if (declared.get(typeName ?? '')?.mapEntry) {
      check(
        typeName === `${scope}.${entryName(field.name ?? '')}`,
        `${location}: its map entry is ${typeName}`,
      );
      check(field.label === REPEATED, `${location}: a map that is not repeated`);
    }
  };

  const checkOneofs = (name: string, { field: fields = [], oneofDecl: oneofs = [] }: Message) => {
    const members = (index: number) => fields.filter((field) => ownOneof(field) === index) as Field[];
    const synthetic = oneofs.map((_: IOneofDescriptorProto, index: number) =>
      members(index).some((field) => field.proto3Optional),
    );
    oneofs.forEach((oneof, index) => {
      check(members(index).length > 0, `${name}.${oneof.name}: a oneof without fields`);
      check(
        !synthetic[index] || members(index).length === 1,
        `${name}.${oneof.name}: optional, and not alone`,
      );
      check(
        !synthetic[index] || !synthetic.includes(false, index),
        `${name}.${oneof.name}: not behind the others`,
      );
      check(synthetic[index] || !oneof.name?.startsWith('_'), `${name}.${oneof.name}: of no optional field`);
    });
    for (const field of fields as Field[]) {
      const index = ownOneof(field);
      check(index === undefined || index in oneofs, `${name}.${field.name}: a oneof that is not there`);
      check(!field.proto3Optional || index !== undefined, `${name}.${field.name}: optional without a oneof`);
    }
  };

  const checkEntry = (name: string, message: Message, parent: Message | undefined) => {
    const [key, value, ...rest] = message.field ?? [];
    const isPart = (field: Field | undefined, part: string, number: number) =>
      field?.name === part && field.number === number && field.label === 1 && ownOneof(field) === undefined;
    check(isPart(key, 'key', 1) && KEY_TYPES.includes(key?.type ?? 0), `${name}: its key`);
    check(isPart(value, 'value', 2) && rest.length === 0, `${name}: its value`);
    const users = (parent?.field ?? []).filter(({ typeName }) => typeName === name);
    check(users.length === 1, `${name}: the entry of ${users.length} maps`);
  };

  const checkEnum = (scope: string, type: Enum) => {
    const name = `${scope}.${type.name}`;
    const numbers = (type.value ?? []).map(({ number = 0 }) => number);
    check(numbers[0] === 0, `${name}: its first value is not 0`);
    const allowed = (type.options as { allowAlias?: boolean } | undefined)?.allowAlias === true;
    check(allowed || new Set(numbers).size === numbers.length, `${name}: two names of one number`);
    for (const { start = 0, end = 0 } of type.reservedRange ?? []) {
      check(start <= end, `${name}: reserves ${start} to ${end}`);
      check(!numbers.some((each) => each >= start && each <= end), `${name}: a value is reserved`);
    }
  };

  const checkMessage = (scope: string, message: Message, parent?: Message) => {
    const name = `${scope}.${message.name}`;
    const fields = (message.field ?? []) as Field[];
    for (const key of ['number', 'jsonName'] as const)
      check(new Set(fields.map((each) => each[key])).size === fields.length, `${name}: ${key} given twice`);
    for (const { start = 0, end = 0 } of message.reservedRange ?? [])
      check(start >= 1 && start < end, `${name}: reserves ${start} to before ${end}`);
    for (const field of fields) checkField(name, message, field);
    checkOneofs(name, message);
    if (message.options?.mapEntry) checkEntry(name, message, parent);
    for (const each of message.nestedType ?? []) checkMessage(name, each, message);
    for (const each of message.enumType ?? []) checkEnum(name, each);
  };

  const scope = file.package ? `.${file.package}` : '';
  check(/^[^/].*[.]proto$/.test(file.name ?? ''), 'its name');
  check(file.syntax === 'proto3', `its syntax ${file.syntax}`);
  for (const each of file.messageType ?? []) checkMessage(scope, each);
  for (const each of file.enumType ?? []) checkEnum(scope, each);
  for (const service of file.service ?? [])
    for (const method of service.method ?? []) {
      refer(`${scope}.${service.name}.${method.name}`, method.inputType, 'message');
      refer(`${scope}.${service.name}.${method.name}`, method.outputType, 'message');
    }
  check(new Set(dependencies).size === dependencies.length, 'a dependency is named twice');
  for (const name of dependencies)
    check(
      files.some((each) => each.name === name),
      `${name} is not there`,
    );
  for (const name of used) check(dependencies.includes(name), `${name} is used and no dependency`);
  return problems;
}

/**
 * Returns the index of the field's oneof, or undefined if it has none. protobufjs would supply 0
 * through the prototype.
 */
function ownOneof(field: Field): number | undefined {
  return Object.hasOwn(field, 'oneofIndex') ? field.oneofIndex : undefined;
}

/** Returns the name of a map field's entry type, such as `UnitPricesEntry` for `unit_prices`. */
function entryName(field: string): string {
  const words = field.split('_').filter((word) => word !== '');
  return `${words.map((word) => word.charAt(0).toUpperCase() + word.slice(1)).join('')}Entry`;
}
