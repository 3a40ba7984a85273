import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import { currentProtos, publishedProtos } from '../../support/proto-baseline.ts';
import { incompatibilities } from '../../support/proto-compatibility.ts';

it('proto/covey is compatible with the peers and clients of the last release', () => {
  expect(incompatibilities(publishedProtos(), currentProtos())).toEqual([]);
});

const BASE = `
  service Shop {
    rpc Buy(Order) returns (Receipt);
    rpc Watch(Order) returns (stream Receipt);
  }
  message Order {
    reserved 7, 10 to 12;
    reserved "gone";
    string item = 1;
    int32 count = 2;
    repeated string notes = 3;
    map<string, Price> prices = 4;
    Kind kind = 5;
    oneof way { string post = 6; bool fetched = 8; }
    optional string gift = 9;
    enum Kind { reserved 5; KIND_UNSPECIFIED = 0; FAST = 1; SLOW = 2; }
    message Price { int64 cents = 1; }
  }
  message Receipt { string id = 1; }
`;

const parse = (text: string) =>
  protobuf.parse(`syntax = "proto3"; package a.v1; ${text}`, new protobuf.Root(), { keepCase: true }).root;

/** Returns BASE with `from` replaced. Fails if BASE does not contain it. */
function changed(from: string, to: string): string {
  expect(BASE).toContain(from);
  return BASE.replace(from, to);
}

const compare = (before: string, after: string) => incompatibilities(parse(before), parse(after));

describe('compatible proto changes', () => {
  it.each([
    ['an unchanged file', 'int32 count = 2;', 'int32 count = 2;'],
    ['a comment', 'int32 count = 2;', '// how many\n int32 count = 2;'],
    ['a new field', 'int32 count = 2;', 'int32 count = 2; string colour = 20;'],
    ['a new call', 'rpc Buy', 'rpc Sell(Receipt) returns (Order); rpc Buy'],
    ['a new enum value', 'SLOW = 2;', 'SLOW = 2; SLOWER = 3;'],
    ['a new message', 'message Receipt', 'message Bill { string id = 1; } message Receipt'],
    ['removing a field and reserving it', 'int32 count = 2;', 'reserved 2; reserved "count";'],
    ['removing an enum value and reserving it', 'SLOW = 2;', 'reserved 2; reserved "SLOW";'],
    ['a larger reserved range', 'reserved 7, 10 to 12;', 'reserved 7, 10 to 15;'],
    ['a fully qualified name for the same type', 'Kind kind = 5;', '.a.v1.Order.Kind kind = 5;'],
    ['reordered fields', 'string item = 1;\n    int32 count = 2;', 'int32 count = 2; string item = 1;'],
  ])('accepts %s', (_, from, to) => {
    expect(compare(BASE, changed(from, to))).toEqual([]);
  });
});

describe('incompatible proto changes', () => {
  it.each([
    [
      'a removed field',
      ['int32 count = 2;', ''],
      'field a.v1.Order.count = 2 is gone, and its number 2 and its name "count" not reserved',
    ],
    [
      'a removed field whose name is not reserved',
      ['int32 count = 2;', 'reserved 2;'],
      'field a.v1.Order.count = 2 is gone, and its name "count" not reserved',
    ],
    [
      'a renumbered field',
      ['int32 count = 2;', 'int32 count = 20;'],
      'field a.v1.Order.count = 2 is gone, and its number 2 and its name "count" not reserved',
    ],
    [
      'a renamed field',
      ['count = 2', 'amount = 2'],
      'field a.v1.Order 2 was int32 count, and is int32 amount',
    ],
    [
      'a changed scalar type',
      ['int32 count', 'int64 count'],
      'field a.v1.Order 2 was int32 count, and is int64 count',
    ],
    [
      'a changed message type',
      ['map<string, Price> prices', 'map<string, Receipt> prices'],
      'field a.v1.Order 4 was map<string, a.v1.Order.Price> prices, and is map<string, a.v1.Receipt> prices',
    ],
    [
      'a repeated field that becomes singular',
      ['repeated string notes', 'string notes'],
      'field a.v1.Order 3 was repeated string notes, and is string notes',
    ],
    [
      'a field moved out of its oneof',
      [
        'oneof way { string post = 6; bool fetched = 8; }',
        'string post = 6; oneof way { bool fetched = 8; }',
      ],
      'field a.v1.Order 6 was string post in oneof way, and is string post',
    ],
    [
      'a field that is no longer optional',
      ['optional string gift', 'string gift'],
      'field a.v1.Order 9 was optional string gift, and is string gift',
    ],
    [
      'a number that is no longer reserved',
      ['reserved 7, 10 to 12;', 'reserved 10 to 12;'],
      'a.v1.Order: the numbers 7 to 7 are not reserved any more',
    ],
    [
      'a smaller reserved range',
      ['reserved 7, 10 to 12;', 'reserved 7, 11 to 12;'],
      'a.v1.Order: the numbers 10 to 12 are not reserved any more',
    ],
    [
      'a name that is no longer reserved',
      ['reserved "gone";', ''],
      'a.v1.Order: the name "gone" is not reserved any more',
    ],
    ['a renamed enum value', ['SLOW = 2', 'LAME = 2'], 'value a.v1.Order.Kind.SLOW = 2 is now named LAME'],
    ['a renumbered enum value', ['SLOW = 2', 'SLOW = 4'], 'value a.v1.Order.Kind.SLOW was 2, and is 4'],
    [
      'a removed enum value',
      ['SLOW = 2;', ''],
      'value a.v1.Order.Kind.SLOW = 2 is gone, and its number 2 and its name "SLOW" not reserved',
    ],
    [
      'an enum number that is no longer reserved',
      ['reserved 5; KIND', 'KIND'],
      'a.v1.Order.Kind: the numbers 5 to 5 are not reserved any more',
    ],
    ['a removed call', ['rpc Buy(Order) returns (Receipt);', ''], 'rpc a.v1.Shop.Buy is gone'],
    [
      'a changed request type',
      ['rpc Buy(Order)', 'rpc Buy(Receipt)'],
      'rpc a.v1.Shop.Buy was (a.v1.Order) returns (a.v1.Receipt), and is (a.v1.Receipt) returns (a.v1.Receipt)',
    ],
    [
      'a response that is no longer a stream',
      ['returns (stream Receipt)', 'returns (Receipt)'],
      'rpc a.v1.Shop.Watch was (a.v1.Order) returns (stream a.v1.Receipt), and is (a.v1.Order) returns (a.v1.Receipt)',
    ],
    [
      'a request that becomes a stream',
      ['rpc Watch(Order)', 'rpc Watch(stream Order)'],
      'rpc a.v1.Shop.Watch was (a.v1.Order) returns (stream a.v1.Receipt), and is (stream a.v1.Order) returns (stream a.v1.Receipt)',
    ],
    ['a removed message', ['message Price { int64 cents = 1; }', ''], 'message a.v1.Order.Price is gone'],
    ['a renamed service', ['service Shop', 'service Store'], 'service a.v1.Shop is gone'],
    ['a renamed enum', ['enum Kind', 'enum Sort'], 'enum a.v1.Order.Kind is gone'],
  ] as const)('reports %s', (_, [from, to], expected) => {
    // Also replace the uses of a removed or renamed type.
    const after = changed(from, to)
      .replace(
        'map<string, Price> prices',
        from.startsWith('message Price') ? 'map<string, Receipt> prices' : '$&',
      )
      .replace('Kind kind', to === 'enum Sort' ? 'Sort kind' : '$&');
    expect(compare(BASE, after)).toContain(expected);
  });

  it('reports a renamed package', () => {
    const after = protobuf.parse(`syntax = "proto3"; package a.v2; ${BASE}`, new protobuf.Root());
    expect(incompatibilities(parse(BASE), after.root)).toEqual(['package a.v1 is gone']);
  });

  it('reports every incompatibility, not only the first', () => {
    const after = BASE.replace('SLOW = 2', 'LAME = 2')
      .replace('int32 count', 'int64 count')
      .replace('rpc Buy', 'rpc Get');
    expect(compare(BASE, after)).toHaveLength(3);
  });
});
