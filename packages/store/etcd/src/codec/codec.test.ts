import { shareList } from '@skerry/api';
import fc from 'fast-check';
import protobuf from 'protobufjs';
import { describe, expect, test } from 'vitest';
import { methods, schemas, type LeaseGrantRequest, type PutRequest, type TxnRequest } from '../generated/rpc.ts';
import { routes } from '../services/routes.ts';
import { decodePlain, definitions, encodePlain, framed, type Plain } from '../testing/reflection.ts';
import { grpcFrame, GrpcRequestReader } from '../transport/grpc-frames.ts';
import { JsonRequestReader } from '../transport/json-frames.ts';
import { jsonOfResponse, requestOfJson } from './json.ts';
import { elementsMax, MessageReader } from './wire.ts';

/** Messages without default values, in the form that JSON and protobufjs share. */
function messages(type: protobuf.Type, depth = 0): fc.Arbitrary<Plain> {
  const fields = type.fieldsArray.filter(({ resolvedType }) => depth < 4 || !(resolvedType instanceof protobuf.Type));
  const entries = fields.map((field) => {
    const one = values(field, type, depth);
    return [field.name, field.repeated ? fc.array(one, { minLength: 1, maxLength: 3 }) : one] as const;
  });
  return fc.record(Object.fromEntries(entries), { requiredKeys: [], noNullPrototype: true }).map((message) => {
    const surplus = type.oneofsArray.flatMap(({ oneof }) => oneof.filter((name) => name in message).slice(1));
    return Object.fromEntries(Object.entries(message).filter(([name]) => !surplus.includes(name)));
  });
}

function values(
  { type, name, resolvedType }: protobuf.Field,
  parent: protobuf.Type,
  depth: number,
): fc.Arbitrary<unknown> {
  if (resolvedType instanceof protobuf.Type) return messages(resolvedType, depth + 1);
  if (resolvedType !== null) return fc.constantFrom(...Object.values(resolvedType.values).slice(1));
  if (type === 'bool') return fc.constant(true);
  if (type === 'string') return fc.string({ minLength: 1, unit: 'grapheme' });
  if (type === 'bytes')
    return fc.uint8Array({ minLength: 1, maxLength: 300 }).map((bytes) => Buffer.from(bytes).toString('base64'));
  const max =
    schemas[parent.name]?.find(({ protoName }) => protoName === name)?.kind === 'id' ? 2n ** 63n - 1n : 2n ** 53n;
  return fc
    .bigInt(type === 'int64' ? -max : 1n, max)
    .filter((value) => value !== 0n)
    .map(String);
}

function decodeTxn(bytes: Buffer): TxnRequest {
  return methods.Txn.decode(new MessageReader(bytes, 0, bytes.length));
}

describe.each(routes.map(({ method }) => [method.path, method] as const))('the codec of %s', (_, method) => {
  test('reads the same request from the bytes of protobufjs and from JSON', () => {
    const property = fc.property(messages(definitions.lookupType(method.request)), (plain) => {
      const bytes = encodePlain(method.request, plain);
      expect(method.decode(new MessageReader(bytes, 0, bytes.length))).toEqual(
        requestOfJson(method.request, JSON.stringify(plain)),
      );
    });
    fc.assert(property, { numRuns: 25 });
  });

  test('writes responses that protobufjs reads, and the same in JSON', () => {
    const property = fc.property(messages(definitions.lookupType(method.response)), (plain) => {
      const response = requestOfJson(method.response, JSON.stringify(plain));
      expect(decodePlain(method.response, Buffer.concat(grpcFrame(method, response)).subarray(5))).toEqual(plain);
      expect(requestOfJson(method.response, jsonOfResponse(method.response, response).join(''))).toEqual(response);
    });
    fc.assert(property, { numRuns: 25 });
  });
});

describe('a binary request', () => {
  test('may have fields of a later etcd version', () => {
    const unknown = protobuf.Writer.create()
      .uint32(99 * 8 + 2)
      .string('new')
      .finish();
    expect(decodeTxn(Buffer.concat([unknown, encodePlain('TxnRequest', { compare: [{ version: 7 }] })]))).toMatchObject(
      {
        compare: [{ version: 7 }],
      },
    );
  });

  test('is refused if it is nested too deep or has too many elements', () => {
    let nested: Uint8Array = new Uint8Array();
    for (let level = 0; level < 51; level++)
      nested = protobuf.Writer.create().uint32(18).fork().uint32(34).bytes(nested).ldelim().finish();
    expect(() => decodeTxn(Buffer.from(nested))).toThrow(/nested/);
    expect(() => decodeTxn(Buffer.alloc(2 * elementsMax + 2, Buffer.of(10, 0)))).toThrow(/elements/);
  });

  test('cannot read past the end of a nested message', () => {
    expect(() => decodeTxn(Buffer.of(10, 2, 26, 2, 10, 0))).toThrow(/out of range/);
  });
});

describe('a JSON request', () => {
  const grantOf = (json: string): LeaseGrantRequest => requestOfJson('LeaseGrantRequest', json) as LeaseGrantRequest;

  test.each([
    ['9223372036854775807', 2n ** 63n - 1n],
    ['"-9223372036854775808"', -(2n ** 63n)],
    ['9007199254740993', 2n ** 53n + 1n],
    ['1.234567890123456789e18', 1234567890123456789n],
    ['30.0', 30n],
    ['null', 0n],
  ])('reads the integer %s exactly', (json, id) => expect(grantOf(`{"ID":${json}}`).id).toBe(id));

  test.each(['9223372036854775808', '1.5', '1.0000000000000000001', '"0x10"', '""', 'true', '[1]'])(
    'refuses the integer %s',
    (json) => expect(() => grantOf(`{"ID":${json}}`)).toThrow('ID must be a 64-bit integer'),
  );

  test("takes both spellings of a field, and etcd's names of enum values", () => {
    const json = '{"compare":[{"result":"NOT_EQUAL","target":"MOD","modRevision":"4","range_end":"_-8","unknown":1}]}';
    expect(requestOfJson('TxnRequest', json)).toMatchObject({
      compare: [{ result: 3, target: 2, modRevision: 4, version: null, rangeEnd: Buffer.of(0xff, 0xef) }],
    });
  });

  test.each([
    ['{"key":"a b"}', /base64/],
    ['{"key":"YQ=x"}', /base64/],
    ['{"key":"YWJjZ"}', /base64/],
    ['{"range_end":"","rangeEnd":""}', /twice/],
    ['{"key":"YQ==","key":"Yg=="}', /"key" must occur only once/],
    ['{"version":1,"lease":1}', /conflicts/],
  ])('%s is refused', (json, reason) => expect(() => requestOfJson('Compare', json)).toThrow(reason));
});

test('the gRPC and JSON request readers return the same requests however the bytes are split', () => {
  const puts = fc.array(messages(definitions.lookupType('PutRequest')), { maxLength: 5 });
  fc.assert(
    fc.property(puts, fc.infiniteStream(fc.integer({ min: 1, max: 200 })), (plains, sizes) => {
      const expected = plains.map((plain) => requestOfJson('PutRequest', JSON.stringify(plain)) as PutRequest);
      const grpc = Buffer.concat(plains.map((plain) => framed(encodePlain('PutRequest', plain))));
      const json = Buffer.from(plains.map((plain) => `${JSON.stringify({ ...plain, other: ['}"\\'] })}\n`).join(''));
      for (const [reader, bytes] of [
        [new GrpcRequestReader(methods.Put, 10_000), grpc],
        [new JsonRequestReader('PutRequest', 10_000), json],
      ] as const) {
        const requests: unknown[] = [];
        for (let at = 0; at < bytes.length;) {
          reader.push(bytes.subarray(at, (at += sizes.next().value as number)));
          for (let request = reader.next(); request !== null; request = reader.next()) requests.push(request);
        }
        expect([requests, reader.bufferedBytes]).toEqual([expected, 0]);
      }
    }),
  );
});

test('a key-value list that several responses share is encoded once, and those responses decode like unshared ones', () => {
  const kvs = [{ key: 'a', value: Buffer.alloc(70_000), modRevision: 3 }];
  const responseAt = (revision: number, list = kvs) => ({ header: { revision }, kvs: list, more: true, count: 2 });
  shareList(kvs);
  const [first, second, plain] = [responseAt(4), responseAt(5), responseAt(5, [...kvs])].map((response) => ({
    grpc: grpcFrame(methods.Range, response),
    json: jsonOfResponse('RangeResponse', response),
  }));
  expect(second?.grpc[1]).toBe(first?.grpc[1] ?? null);
  expect(second?.json[1]).toBe(first?.json[1] ?? null);
  const decoded = (pieces: readonly Buffer[] = []) => {
    const frame = Buffer.concat(pieces);
    expect(frame.readUInt32BE(1)).toBe(frame.length - 5);
    return decodePlain('RangeResponse', frame.subarray(5));
  };
  expect(decoded(second?.grpc)).toEqual(decoded(plain?.grpc));
  expect(second?.json.join('')).toBe(plain?.json.join(''));
});
