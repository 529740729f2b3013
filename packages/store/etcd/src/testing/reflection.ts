import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import protobuf from 'protobufjs';

// protobufjs' own codec, which shares no code with the generated one above the level of varints.

const require = createRequire(import.meta.url);

// Under vitest's export conditions, protobufjs gets the ES module of `long` and ignores it, so it would round 64-bit integers.
const long = createRequire(require.resolve('protobufjs'))('long') as { readonly default?: typeof protobuf.util.Long };
protobuf.util.Long = long.default ?? protobuf.util.Long;
protobuf.configure();

const ownFiles = ['lock', 'health'].map((name) =>
  fileURLToPath(new URL(`../../codegen/${name}.proto`, import.meta.url)),
);

export const definitions = new protobuf.Root()
  .loadSync([require.resolve('etcd3/proto/rpc.proto'), ...ownFiles], { keepCase: true })
  .resolveAll();

/** A message with the field names of the definitions. Bytes are in base64, and 64-bit integers are strings, as in JSON. */
export type Plain = Record<string, unknown>;

export const base64 = (text: string | Uint8Array): string => Buffer.from(text).toString('base64');

export function encodePlain(type: string, message: Plain): Buffer {
  const found = definitions.lookupType(type);
  return Buffer.from(found.encode(found.fromObject(message)).finish());
}

export function decodePlain(type: string, bytes: Uint8Array): Plain {
  const found = definitions.lookupType(type);
  return found.toObject(found.decode(bytes), { longs: String, bytes: String });
}

/** Adds the prefix of a gRPC message. */
export function framed(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}
