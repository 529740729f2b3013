// Writes src/generated/rpc.ts from the Protocol Buffers definitions in the package `etcd3` and in this directory: a type and a
// JSON schema for every message, decoders for requests, encoders for responses, and the table of methods. Every install runs it.
import { mkdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import protobuf from 'protobufjs';

/** @import { Enum, Field, Method, Type } from 'protobufjs' */

const definitions = [
  createRequire(import.meta.url).resolve('etcd3/proto/rpc.proto'),
  ...['lock.proto', 'health.proto'].map((file) => fileURLToPath(new URL(file, import.meta.url))),
];
const root = new protobuf.Root().loadSync(definitions, { keepCase: true }).resolveAll();
const methods = ['etcdserverpb', 'v3lockpb', 'grpc.health.v1']
  .flatMap((name) => /** @type {protobuf.Namespace} */ (root.lookup(name)).nestedArray)
  .filter((each) => each instanceof protobuf.Service)
  .flatMap((service) => service.methodsArray);

/** The TypeScript type and default value of each scalar kind. `id` is a 64-bit integer that must not be rounded. */
const scalars = /** @type {const} */ ({
  bool: { type: 'boolean', zero: 'false' },
  int: { type: 'number', zero: '0' },
  enum: { type: 'number', zero: '0' },
  id: { type: 'bigint', zero: '0n' },
  string: { type: 'string', zero: "''" },
  bytes: { type: 'Buffer', zero: 'noBytes' },
});

/** @param {Field} field @returns {keyof typeof scalars | 'message'} */
function kindOf(field) {
  if (field.resolvedType !== null) return field.resolvedType instanceof protobuf.Enum ? 'enum' : 'message';
  if (field.type === 'bool' || field.type === 'string' || field.type === 'bytes') return field.type;
  if (!['int64', 'uint64', 'uint32'].includes(field.type))
    throw new Error(`${field.fullName} has the type ${field.type}`);
  return field.type === 'int64' && ['ID', 'lease', 'watch_id'].includes(field.name) ? 'id' : 'int';
}

/** @param {string} name */
const camelCase = (name) => name.replaceAll(/_(\w)/g, (_, letter) => letter.toUpperCase());
/** `grantedTTL` becomes `grantedTtl`, and `ID` becomes `id`. @param {{ name: string }} named */
const nameOf = ({ name }) =>
  camelCase(name)
    .replaceAll(/(?<=[A-Z])[A-Z]+/g, (letters) => letters.toLowerCase())
    .replace(/^./, (letter) => letter.toLowerCase());
/** `etcd3` renames enum values such as `NOT_EQUAL` to `NotEqual`. @param {string} name */
const enumValueOf = (name) => name.replaceAll(/(?<=[a-z])(?=[A-Z])/g, '_').toUpperCase();
/** @param {Field} field */
const messageOf = (field) => /** @type {Type} */ (field.resolvedType);
/** @param {Field} field */
const tagOf = (field, wireType = ['string', 'bytes', 'message'].includes(kindOf(field)) ? 2 : 0) =>
  field.id * 8 + wireType;

/** These types and all messages in them. @param {readonly (Type | null)[]} types */
function reachable(types) {
  const found = new Set(types.filter((type) => type !== null));
  for (const type of found)
    for (const field of type.fieldsArray) if (kindOf(field) === 'message') found.add(messageOf(field));
  return found;
}

/** @param {Type} type @param {'request' | 'response'} role */
function interfaceOf(type, role) {
  const isRequest = role === 'request';
  /** @param {Field} field */
  const typeOf = (field) => {
    const kind = kindOf(field);
    if (kind === 'message') return messageOf(field).name;
    return kind === 'bytes' && !isRequest ? 'Bytes' : scalars[kind].type;
  };
  const members = type.fieldsArray.map((field) => {
    const own = field.repeated ? `readonly ${typeOf(field)}[]` : typeOf(field);
    if (!isRequest) return `readonly ${nameOf(field)}?: ${own} | undefined;`;
    return `readonly ${nameOf(field)}: ${own}${isNullable(field) ? ' | null' : ''};`;
  });
  return `export interface ${type.name} {\n${members.join('\n')}\n}`;
}

/** @param {Field} field */
function isNullable(field) {
  return !field.repeated && (field.partOf !== null || kindOf(field) === 'message');
}

/** @param {Type} type */
function decoderOf(type) {
  const variables = type.fieldsArray.map((field) => {
    const [name, kind] = [nameOf(field), kindOf(field)];
    if (field.repeated) return `const ${name}: ${type.name}['${name}'][number][] = [];`;
    return `let ${name}: ${type.name}['${name}'] = ${isNullable(field) || kind === 'message' ? 'null' : scalars[kind].zero};`;
  });
  const cases = type.fieldsArray.flatMap((field) => {
    const [name, kind] = [nameOf(field), kindOf(field)];
    const read = kind === 'message' ? `input.message(decode${messageOf(field).name})` : `input.${kind}()`;
    if (field.repeated) {
      const packed = kind === 'enum' ? [`case ${tagOf(field, 2)}: input.enums(${name}); break;`] : [];
      return [`case ${tagOf(field)}: ${name}.push(input.element(${read})); break;`, ...packed];
    }
    const cleared = (field.partOf?.fieldsArray ?? [])
      .filter((other) => other !== field)
      .map((other) => `${nameOf(other)} = null; `);
    return [`case ${tagOf(field)}: ${cleared.join('')}${name} = ${read}; break;`];
  });
  return `function decode${type.name}(input: MessageReader): ${type.name} {
${variables.join('\n')}
while (input.hasMore()) {
const tag = input.tag();
switch (tag) {
${cases.join('\n')}
default: input.skip(tag);
}
}
return { ${type.fieldsArray.map(nameOf).join(', ')} };
}`;
}

/** @param {Type} type */
function encoderOf(type) {
  const statements = type.fieldsArray.map((field) => {
    const [value, kind] = [`message.${nameOf(field)}`, kindOf(field)];
    /** @param {string} each */
    const write = (each) =>
      kind === 'message'
        ? `encode${messageOf(field).name}(output.uint32(${tagOf(field)}).fork(), ${each}).ldelim();`
        : `write.${kind}(output.uint32(${tagOf(field)}), ${each});`;
    if (field.repeated) return `if (${value}) for (const each of ${value}) ${write('each')}`;
    return `if (${value}${kind === 'bytes' ? '?.length' : ''}) ${write(value)}`;
  });
  return `function encode${type.name}(output: Writer, message: ${type.name}): Writer {\n${statements.join('\n')}\nreturn output;\n}`;
}

/** @param {Type} type */
function schemaOf(type) {
  const fields = type.fieldsArray.map((field) =>
    JSON.stringify({
      name: nameOf(field),
      protoName: field.name,
      jsonName: camelCase(field.name),
      kind: kindOf(field),
      isRepeated: field.repeated,
      oneOf: field.partOf?.name ?? null,
      message: kindOf(field) === 'message' ? messageOf(field).name : '',
      values: field.resolvedType instanceof protobuf.Enum ? enumValuesOf(field.resolvedType) : [],
    }),
  );
  return `${type.name}: [${fields.join(',\n')}],`;
}

/** The names, indexed by number. @param {Enum} type */
function enumValuesOf(type) {
  return Object.entries(type.values).map(([name, number], index) => {
    if (number !== index) throw new Error(`${type.fullName} is not numbered from 0`);
    return enumValueOf(name);
  });
}

/** Two services have a method `Watch`. @param {Method} method */
const keyOf = ({ name, parent }) => (parent?.name === 'Health' ? `Health${name}` : name);

/** @param {Method} method */
function methodOf(method) {
  const http = method.parsedOptions?.[0]?.['(google.api.http)'];
  const description = {
    path: `/${method.parent?.fullName.slice(1)}/${method.name}`,
    httpPaths: [http?.post, http?.additional_bindings?.post].filter((path) => path !== undefined),
    request: method.requestType,
    response: method.responseType,
  };
  return `${keyOf(method)}: { ...${JSON.stringify(description)}, decode: decode${method.requestType}, encode: encode${method.responseType} },`;
}

const requests = [...reachable(methods.map((method) => method.resolvedRequestType))];
const allResponses = [...reachable(methods.map((method) => method.resolvedResponseType))];
// Only a refused call has a message, `Permission`, in both directions. Its request form can be encoded too.
const responses = allResponses.filter((type) => !requests.includes(type));

const source = `// Generated by codegen/generate.mjs from the definitions of etcd (Apache-2.0) in the package etcd3 (MIT). Do not edit.
import type { Method, Schemas } from '../codec/schema.ts';
import { noBytes, write, type Bytes, type MessageReader, type Writer } from '../codec/wire.ts';

${requests.map((type) => interfaceOf(type, 'request')).join('\n')}
${responses.map((type) => interfaceOf(type, 'response')).join('\n')}
${requests.map(decoderOf).join('\n')}
${allResponses.map(encoderOf).join('\n')}

export const schemas: Schemas = {
${[...requests, ...responses].map(schemaOf).join('\n')}
};

export const methods: {
${methods.map((method) => `readonly ${keyOf(method)}: Method<${method.requestType}, ${method.responseType}>;`).join('\n')}
} = {
${methods.map(methodOf).join('\n')}
};
`;

const directory = new URL('../src/generated/', import.meta.url);
mkdirSync(directory, { recursive: true });
writeFileSync(new URL('rpc.ts', directory), source);
