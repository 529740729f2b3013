import type { MessageReader, Writer } from './wire.ts';

/** A method of etcd's gRPC services. */
export interface Method<Request, Response> {
  /** The gRPC path, such as `/etcdserverpb.KV/Range`. */
  readonly path: string;
  /** The paths of the JSON gateway. */
  readonly httpPaths: readonly string[];
  /** The names of the message types. */
  readonly request: string;
  readonly response: string;
  decode(this: void, input: MessageReader): Request;
  encode(this: void, output: Writer, message: Response): Writer;
}

export interface FieldSchema {
  /** The property of the TypeScript type. */
  readonly name: string;
  /** The name in the definitions, which JSON responses use. */
  readonly protoName: string;
  /** The name in camel case, which JSON requests may use. */
  readonly jsonName: string;
  /** An `int` is a number, so values above 2^53 are rounded. An `id` is a bigint. */
  readonly kind: 'bool' | 'int' | 'id' | 'enum' | 'string' | 'bytes' | 'message';
  readonly isRepeated: boolean;
  readonly oneOf: string | null;
  /** The type of a `message` field. */
  readonly message: string;
  /** The values of an `enum` field, indexed by number. */
  readonly values: readonly string[];
}

/** The fields of each message type. */
export type Schemas = Readonly<Record<string, readonly FieldSchema[]>>;
