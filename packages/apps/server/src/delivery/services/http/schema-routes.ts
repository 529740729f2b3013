import { assertPresent, utf8Encode, withoutNested } from '@skerry/base';
import { patternProblem, prefixesOf, schemaWarnings } from '@skerry/delivery-records';
import {
  httpSchemaBodySchema,
  jsonSchemaConflict,
  violationText,
  type HttpSchemaResponse,
  type HttpSchemasResponse,
  type HttpSchemaSummary,
  type HttpValidationResponse,
  type HttpViolation,
  type HttpViolationsResponse,
} from '@skerry/protocol';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { childOf, exactJson, ParseError, parseJson } from '@skerry/schemas';
import { schemaPrefix, pollUntil, type NodeAccess, type Rights } from '@skerry/node';
import { inForceMsMax, SchemaTable, type Schema, type Schemas } from '@skerry/node/delivery';
import { auditRoutes } from '../../../http/audit-routes.ts';
import { callerOf, requireOperate, rightsOf, setCaller } from '../../../http/callers.ts';
import type { HttpDispatcher } from '../../../http/dispatcher.ts';
import { expectAnswer, problemOf } from '../../../http/bodies.ts';
import { bodyText, readJson } from '../../../http/json.ts';
import { nameIn, pathRest, readParameters } from '../../../http/parameters.ts';
import { HttpError } from '../../../http/problem.ts';
import { checkStoredPage, validationOptionsOf } from './stored-violations.ts';
import { unmatchedPatternWarnings } from './unmatched-patterns.ts';
import { writeSystemRecord } from '../../../http/system-records.ts';

export interface SchemaRoutesOptions {
  readonly dispatcher: HttpDispatcher;
  readonly access: NodeAccess;
  readonly schemas: Schemas;
  readonly httpJsonBytesMax: number;
  readonly valueBytesMax: number;
}

const schemasPath = '/v1/schemas/';
const validatePath = '/v1/validate/';
export const schemasMax = 2_000;
export const patternsMax = 32;
/** The approximate number of violating stored values that an error lists. */
const listedMax = 20;

/** Manages schemas, and validates values without writing them. */
export class SchemaRoutes {
  readonly #options: SchemaRoutesOptions;
  readonly #table: SchemaTable;

  constructor(options: SchemaRoutesOptions) {
    this.#options = options;
    this.#table = options.schemas.table;
  }

  addTo(app: FastifyInstance): void {
    const options = this.#options;
    auditRoutes(app, options.access.audit, schemasPath);
    const value = { bodyLimit: options.valueBytesMax, config: { limit: 'limits.valueBytesMax' } };
    app.get('/v1/schemas', async (request) => this.#list(request));
    app.get(`${schemasPath}*`, async (request) => this.#show(request));
    app.put(`${schemasPath}*`, { bodyLimit: options.httpJsonBytesMax }, (_request, reply) => this.#set(reply));
    app.delete(`${schemasPath}*`, (_request, reply) => this.#delete(reply));
    app.get('/v1/violations', (_request, reply) => this.#violations(reply));
    app.post(`${validatePath}*`, value, (_request, reply) => this.#validate(reply));
  }

  /** The schemas of prefixes are listed only on request, because a program cannot copy them by name like the others. */
  #list(request: FastifyRequest): HttpSchemasResponse {
    const { prefixes = false } = readParameters(request.url, ['prefixes']);
    return { schemas: this.#visible(request, prefixes).map(summaryOf) };
  }

  #visible(request: FastifyRequest, includesPrefixes: boolean): Schema[] {
    const rights = rightsOf(request.raw);
    const all = [...this.#table.all(), ...(includesPrefixes ? this.#table.ofPrefixes() : [])];
    return all.flatMap((one) => visiblePart(one, rights) ?? []);
  }

  #show(request: FastifyRequest): HttpSchemaResponse {
    readParameters(request.url, []);
    const name = pathRest(request.url, schemasPath);
    return responseOf(this.#find(request, isOfPrefix(name) ? name : nameIn(request.url, schemasPath))[0]);
  }

  /** The records of nested prefixes can give two schemas the same name. The shorter prefix comes first. */
  #find(request: FastifyRequest, name: string): [Schema, ...Schema[]] {
    const [first, ...others] = this.#visible(request, isOfPrefix(name)).filter((one) => one.name === name);
    if (first === undefined) throw new HttpError('NOT_FOUND', `schema ${name} does not exist`);
    return [first, ...others];
  }

  async #set(reply: FastifyReply): Promise<HttpSchemaResponse> {
    const { request } = reply;
    refuseSchemaOfPrefix(request);
    requireOperate(request.raw);
    const { allowExisting = false } = readParameters(request.url, ['allowExisting']);
    const schema = schemaIn(request);
    const { name, ...record } = schema;
    if (this.#table.size >= schemasMax && this.#table.get(name) === undefined)
      throw new HttpError('LIMIT_EXCEEDED', `a cluster can have at most ${schemasMax} schemas; delete one first`);
    await this.#requireUsable(reply, schema);
    const rights = rightsOf(request.raw);
    const author = callerOf(request.raw)?.author;
    const unmatched = await unmatchedPatternWarnings(this.#options.dispatcher, reply, schema.keys);
    setCaller(request.raw, null);
    if (!allowExisting) await this.#requireNoViolation(reply, schema, rights);
    const warnings = [...schemaWarnings(this.#table.get(name) ?? null, schema), ...unmatched];
    await writeSystemRecord(this.#options.dispatcher, reply, { key: schemaPrefix + name, record, author });
    const text = JSON.stringify(schema);
    await pollUntil(() => JSON.stringify(this.#table.get(name)) === text, inForceMsMax);
    return { ...responseOf(schema), ...(warnings.length > 0 && { warnings }) };
  }

  async #requireUsable(reply: FastifyReply, { name: _, ...record }: Schema): Promise<void> {
    const { valueBytesMax, schemas } = this.#options;
    const bytes = utf8Encode(JSON.stringify(record)).length;
    if (bytes > valueBytesMax) {
      const detail = `the stored schema would have ${bytes} bytes, the limit is ${valueBytesMax}; remove its whitespace or descriptions, or raise limits.valueBytesMax on the nodes`;
      throw new HttpError('VALUE_TOO_LARGE', detail);
    }
    if (record.schema === null) return;
    const compiled = await schemas.compile(record.schema, validationOptionsOf(reply));
    if (compiled.kind === 'error') throw problemOf(compiled);
    if (compiled.problem !== null) throw new HttpError('BAD_REQUEST', `the schema cannot be used: ${compiled.problem}`);
  }

  /** Checks all stored values, and names only the keys that `rights` can read. */
  async #requireNoViolation(reply: FastifyReply, schema: Schema, rights: Rights): Promise<void> {
    const table = new SchemaTable([schema]);
    const query = {
      ...this.#options,
      only: (key: string) => table.matching(key),
      prefixes: prefixesOf(schema.keys),
      consistent: true,
    };
    const found: HttpViolation[] = [];
    let after: string | null = '';
    while (after !== null && found.length < listedMax) {
      const page: HttpViolationsResponse = await checkStoredPage(reply, { ...query, after });
      found.push(...page.violations);
      after = page.next;
    }
    if (found.length === 0) return;
    const violations = found.filter(({ key }) => rights.may('read', key)).slice(0, listedMax);
    const count = new Set(found.map(({ key }) => key)).size;
    const values = `${after === null ? '' : 'at least '}${count} stored ${count === 1 ? 'value violates' : 'values violate'}`;
    const example =
      violations[0] === undefined ? '' : `. The first is ${violationText(violations[0].key, violations[0])}`;
    const details = after === null ? { count } : { countMin: count };
    throw new HttpError('SCHEMA_VIOLATION', `${values} the schema, so it was not set${example}`, {
      violations,
      details,
    });
  }

  async #delete(reply: FastifyReply): Promise<HttpSchemaResponse> {
    const { request } = reply;
    refuseSchemaOfPrefix(request);
    requireOperate(request.raw);
    readParameters(request.url, []);
    const [schema] = this.#find(request, nameIn(request.url, schemasPath));
    const author = callerOf(request.raw)?.author;
    setCaller(request.raw, null);
    await writeSystemRecord(this.#options.dispatcher, reply, { key: schemaPrefix + schema.name, record: null, author });
    await pollUntil(() => this.#table.get(schema.name) === undefined, inForceMsMax);
    return { ...responseOf(schema), warnings: schemaWarnings(schema, null) };
  }

  #violations(reply: FastifyReply): Promise<HttpViolationsResponse> {
    const { request } = reply;
    const {
      schema: name,
      after = '',
      consistent = true,
    } = readParameters(request.url, ['schema', 'after', 'consistent']);
    const rights = rightsOf(request.raw);
    const selected = name === undefined ? this.#visible(request, true) : this.#find(request, name);
    const only = (key: string): Schema[] =>
      this.#table.matching(key).filter((one) => (name ?? one.name) === one.name && visiblePart(one, rights) !== null);
    const prefixes = withoutNested(selected.flatMap(prefixesOfSchema)).flatMap((prefix) =>
      rights.allowedPrefixes('read', prefix),
    );
    return checkStoredPage(reply, { ...this.#options, only, prefixes, after, consistent });
  }

  async #validate(reply: FastifyReply): Promise<HttpValidationResponse> {
    const { url, body } = reply.request;
    readParameters(url, []);
    const entries = [{ key: pathRest(url, validatePath), value: Buffer.isBuffer(body) ? body : Buffer.alloc(0) }];
    const answer = await this.#options.dispatcher.read(reply, { kind: 'validate', entries }, null);
    const result = assertPresent(expectAnswer(answer, 'validation').results[0], 'each value has a result');
    return { valid: result.violations.length === 0, ...result };
  }
}

function refuseSchemaOfPrefix({ url }: FastifyRequest): void {
  const name = pathRest(url, schemasPath);
  if (!isOfPrefix(name)) return;
  const detail = `${JSON.stringify(name)} is not a valid name: a name with "/" belongs to a schema of a manifest. To change or delete that schema, edit the manifest and run skerry apply`;
  throw new HttpError('BAD_REQUEST', detail);
}

function isOfPrefix(name: string): boolean {
  return name.includes('/');
}

function schemaIn({ url, headers, body }: FastifyRequest): Schema {
  const name = nameIn(url, schemasPath);
  const { keys, format = null, schema, secret = false } = readJson(headers['content-type'], body, httpSchemaBodySchema);
  if (keys.length > patternsMax)
    throw new HttpError('BAD_REQUEST', `a schema can have at most ${patternsMax} key patterns, not ${keys.length}`);
  for (const pattern of keys) {
    const problem = patternProblem(pattern);
    if (problem !== null)
      throw new HttpError('BAD_REQUEST', `the key pattern ${JSON.stringify(pattern.slice(0, 80))} ${problem}`);
  }
  const conflict = (schema ?? null) === null ? null : jsonSchemaConflict(format);
  if (conflict !== null) throw new HttpError('BAD_REQUEST', conflict);
  return { name, keys: [...new Set(keys)], format, schema: textOf(withExactIntegers(schema ?? null, body)), secret };
}

/** `JSON.parse` has rounded the integers above 2^53 in a schema that was sent as an object, so such a body is parsed again. */
function withExactIntegers(schema: object | string | boolean | null, body: unknown): typeof schema {
  if (typeof schema !== 'object' || schema === null) return schema;
  const text = bodyText(body, '');
  if (!/\d{16}/.test(text)) return schema;
  try {
    return exactJson(childOf(parseJson(text).value, 'schema'));
  } catch (error) {
    if (!(error instanceof ParseError)) throw error;
    throw new HttpError('BAD_REQUEST', `the body ${error.explained(false)}`);
  }
}

function textOf(schema: object | string | boolean | null): string | null {
  try {
    return schema === null || typeof schema === 'string' ? schema : JSON.stringify(schema);
  } catch {
    throw new HttpError('BAD_REQUEST', 'the schema cannot be used: it is nested too deeply');
  }
}

function visiblePart(schema: Schema, rights: Rights): Schema | null {
  // The schemas of a prefix are a delivery record, which needs the right to read the whole prefix.
  if (schema.prefix !== undefined) return rights.may('read', schema.prefix) ? schema : null;
  if (rights.mayOperate) return schema;
  const keys = rights.visiblePatterns(schema.keys, ['read']);
  return keys.length === 0 ? null : { ...schema, keys };
}

/** The prefixes that contain every key of the schema. */
function prefixesOfSchema({ prefix = '', keys }: Schema): string[] {
  return prefixesOf(keys.map((key) => key.slice(prefix.length))).map((rest) => prefix + rest);
}

function summaryOf({ name, prefix, keys, format, secret, schema }: Schema): HttpSchemaSummary {
  return { name, ...(prefix !== undefined && { prefix }), keys, format, secret, syntaxOnly: schema === null };
}

function responseOf(schema: Schema): HttpSchemaResponse {
  return { ...summaryOf(schema), schema: schema.schema };
}
