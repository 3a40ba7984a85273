import protobuf from 'protobufjs';
import descriptors, { type IFileDescriptorProto } from 'protobufjs/ext/descriptor.js';
import { describe, expect, test } from 'vitest';
import { encodeFileDescriptors } from '../../../src/rpc/descriptors.ts';
import { descriptorProblems } from '../../support/strict-descriptors.ts';

/** Returns the decoded descriptors of proto files that import each other. */
function descriptorsOf(files: Record<string, string>): IFileDescriptorProto[] {
  const root = new protobuf.Root();
  for (const [name, text] of Object.entries(files)) {
    Object.assign(protobuf.parse, { filename: `/protos/${name}` });
    protobuf.parse(`syntax = "proto3"; ${text}`, root, { keepCase: true });
  }
  return encodeFileDescriptors(root, '/protos/').map(
    (bytes) =>
      descriptors.FileDescriptorProto.toObject(
        descriptors.FileDescriptorProto.decode(bytes),
      ) as IFileDescriptorProto,
  );
}

const SHOP = `
  package a.v1;
  message Order {
    reserved 7, 10 to 12, 1000 to max;
    reserved "gone";
    optional string gift_card = 9;
    map<string, Price> unit_prices = 4;
    map<int64, Kind> kinds_by_id = 5;
    map<bool, bytes> x = 6;
    map<string, a.v1.Money.Coin> coins = 13;
    oneof way { string post = 1; bool fetched = 2; }
    optional Kind kind = 3;
    repeated int32 counts = 8 [deprecated = true];
    string given_name = 14 [json_name = "first"];
    Order before_2nd = 15;
    enum Kind { reserved 5, 8 to 9; KIND_UNSPECIFIED = 0; FAST = 1; SLOW = 2 [deprecated = true]; }
    message Price { map<string, Price> of_parts = 1; optional int64 cents = 2; }
  }
  message Nothing {}
  service Shop { rpc Buy(Order) returns (stream Nothing); rpc Pay(stream b.Bill) returns (Money) { option deprecated = true; } }
`;
const MONEY = 'package a.v1; message Money { message Coin { sint32 cents = 1; } } enum Way { CASH = 0; }';
const BILL = 'package b; message Bill { a.v1.Money.Coin coin = 1; a.v1.Way way = 2; }';
const FILES = { 'a/v1/shop.proto': SHOP, 'a/v1/money.proto': MONEY, 'b/bill.proto': BILL };

describe('descriptors', () => {
  test('pass strict validation', () => {
    expect(descriptorProblems(descriptorsOf(FILES))).toEqual([]);
  });

  test("are created per file, and list the file's dependencies", () => {
    expect(
      descriptorsOf(FILES).map(({ name, package: packageName, dependency }) => [
        name,
        packageName,
        dependency,
      ]),
    ).toEqual([
      ['a/v1/shop.proto', 'a.v1', ['a/v1/money.proto', 'b/bill.proto']],
      ['a/v1/money.proto', 'a.v1', undefined],
      ['b/bill.proto', 'b', ['a/v1/money.proto']],
    ]);
  });

  test("have each field's original name and JSON name", () => {
    const order = descriptorsOf(FILES)[0]?.messageType?.[0];
    const optional = { label: 1, proto3Optional: true };
    expect(order?.field).toEqual([
      { name: 'gift_card', number: 9, type: 9, jsonName: 'giftCard', oneofIndex: 1, ...optional },
      map('unit_prices', 4, 'unitPrices', 'UnitPricesEntry'),
      map('kinds_by_id', 5, 'kindsById', 'KindsByIdEntry'),
      map('x', 6, 'x', 'XEntry'),
      map('coins', 13, 'coins', 'CoinsEntry'),
      { name: 'post', number: 1, label: 1, type: 9, jsonName: 'post', oneofIndex: 0 },
      { name: 'fetched', number: 2, label: 1, type: 8, jsonName: 'fetched', oneofIndex: 0 },
      {
        name: 'kind',
        number: 3,
        type: 14,
        typeName: '.a.v1.Order.Kind',
        jsonName: 'kind',
        oneofIndex: 2,
        ...optional,
      },
      { name: 'counts', number: 8, label: 3, type: 5, jsonName: 'counts', options: { deprecated: true } },
      { name: 'given_name', number: 14, label: 1, type: 9, jsonName: 'first' },
      { name: 'before_2nd', number: 15, label: 1, type: 11, typeName: '.a.v1.Order', jsonName: 'before2nd' },
    ]);
    expect(order?.oneofDecl).toEqual([{ name: 'way' }, { name: '_gift_card' }, { name: '_kind' }]);
  });

  test('list reserved names and ranges, with an exclusive end for messages', () => {
    const order = descriptorsOf(FILES)[0]?.messageType?.[0];
    expect(order?.reservedName).toEqual(['gone']);
    expect(order?.reservedRange).toEqual([
      { start: 7, end: 8 },
      { start: 10, end: 13 },
      { start: 1000, end: 2 ** 29 },
    ]);
    expect(order?.enumType?.[0]).toMatchObject({
      value: [
        { name: 'KIND_UNSPECIFIED' },
        { name: 'FAST' },
        { name: 'SLOW', options: { deprecated: true } },
      ],
    });
  });

  test('record the streaming directions of each method', () => {
    const types = { inputType: '.a.v1.Order', outputType: '.a.v1.Nothing' };
    expect(descriptorsOf(FILES)[0]?.service?.[0]?.method).toMatchObject([
      { name: 'Buy', ...types, clientStreaming: false, serverStreaming: true },
      { name: 'Pay', clientStreaming: true, serverStreaming: false, options: { deprecated: true } },
    ]);
  });
});

function map(name: string, number: number, jsonName: string, entry: string): object {
  return { name, number, label: 3, type: 11, typeName: `.a.v1.Order.${entry}`, jsonName };
}
