import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { auditRoutes, auditUnauthenticated, markAudited } from '../access/audit-routes.ts';
import { callerOf, requireOperate, senderOf, setCaller } from '../access/callers.ts';
import { needsFinalization } from '../access/guard.ts';
import type { NodeAccess } from '../access/node-access.ts';
import {
  newToken,
  onKey,
  roleKey,
  roleSchema,
  savedTokenSchema,
  tokenKey,
  tokenOrderSchema,
  type TokenRecord,
} from '../access/records.ts';
import { lockoutWarnings, prefixWarnings } from '../access/warnings.ts';
import type { Asking } from './asking.ts';
import { readJson } from './json.ts';
import { nameIn } from './parameters.ts';
import { HttpError } from './problem.ts';
import { writeSystemRecord } from './system-records.ts';

const [rolesPath, tokensPath] = ['/v1/access/roles/', '/v1/access/tokens/'];

/** Tokens and roles. Whoever changes them may operate; what is stored is then written by the node itself. */
export function addAccessRoutes(app: FastifyInstance, asking: Asking, access: NodeAccess): void {
  const { table, audit } = access;

  auditRoutes(app, audit, '/v1/access/');
  auditUnauthenticated(app, audit);

  /** Throws unless the caller may administer; the rest of the request is the node's own. */
  const enter = (request: FastifyRequest): void => {
    if (!table.isOn)
      throw new HttpError(
        'FORBIDDEN',
        'access control is off: start the nodes with --bootstrap-token, and send that token with the request',
      );
    requireOperate(request.raw);
    setCaller(request.raw, null);
  };
  const done = ({ raw }: FastifyRequest, what: string, details: Readonly<Record<string, unknown>>): void => {
    markAudited(raw);
    audit.tell(senderOf(raw), what, details);
  };
  /** Logs them, and returns the part of the response that has them. */
  const warn = (warnings: readonly string[]): { readonly warnings?: readonly string[] } => {
    access.warn(warnings);
    return warnings.length === 0 ? {} : { warnings };
  };
  const write = (reply: FastifyReply, key: string, record: object | null): Promise<void> =>
    writeSystemRecord(asking, reply, { key, record });
  /** From now on every node asks for tokens, also one that was started without any. */
  const turnOn = (reply: FastifyReply): Promise<void> => write(reply, onKey, {});

  app.get('/v1/access', async (request) => {
    enter(request);
    return { roles: access.roles(), tokens: access.tokens() };
  });
  // Whoever has a token may ask what it allows.
  app.get('/v1/access/self', async ({ raw }) => {
    const caller = callerOf(raw);
    return {
      name: caller?.name ?? null,
      author: caller?.author ?? null,
      isOn: table.isOn,
      rules: caller?.rights()?.rules ?? [],
      limit: caller?.meter()?.limit ?? {},
    };
  });

  app.put(`${rolesPath}*`, async (request, reply) => {
    enter(request);
    const name = nameIn(request.url, rolesPath);
    const record = readJson(request.headers['content-type'], request.body, roleSchema);
    // A node of 0.3 would ignore the whole role.
    if (record.rules.some(({ allow }) => allow.includes('report')) && !access.isFinalized())
      throw new HttpError('UPGRADE_FIRST', needsFinalization('roles that allow "report"'));
    const prefixes = record.rules.map(({ prefix }) => prefix);
    const warnings = [
      ...prefixWarnings(`role ${name}: the prefix`, prefixes),
      ...lockoutWarnings(table, { roles: new Map(table.roles).set(name, record), tokens: table.tokens }, Date.now()),
    ];
    await write(reply, roleKey(name), record);
    await turnOn(reply);
    done(request, 'set a role', { role: name, ...record });
    return { name, ...record, ...warn(warnings) };
  });
  app.delete(`${rolesPath}*`, async (request, reply) => {
    enter(request);
    const name = nameIn(request.url, rolesPath);
    if (!table.roles.has(name)) throw new HttpError('NOT_FOUND', `role ${name} does not exist`);
    const users = access.tokens().filter(({ roles }) => roles.includes(name));
    if (users.length > 0)
      throw new HttpError(
        'BAD_REQUEST',
        `role ${name} is used by ${users.map((user) => user.name).join(', ')}: delete these tokens first`,
      );
    await write(reply, roleKey(name), null);
    done(request, 'deleted a role', { role: name });
    return { name };
  });

  app.post('/v1/access/tokens', async (request, reply) => {
    enter(request);
    const order = readJson(request.headers['content-type'], request.body, tokenOrderSchema);
    const nowMs = Date.now();
    const unknown = order.roles.find((role) => !table.roles.has(role));
    if (unknown !== undefined) throw new HttpError('BAD_REQUEST', `role ${unknown} does not exist: create it first`);
    if (order.endMs !== null && order.endMs <= nowMs)
      throw new HttpError('BAD_REQUEST', 'endMs: must be in the future');
    const { id, text, hash } = newToken();
    const record: TokenRecord = { ...order, hash, madeMs: nowMs };
    await write(reply, tokenKey(id), record);
    await turnOn(reply);
    done(request, 'made a token', { token: id, ...order });
    return reply.code(201).send({ id, ...order, token: text });
  });
  app.put(`${tokensPath}*`, async (request, reply) => {
    enter(request);
    const id = nameIn(request.url, tokensPath);
    const record = readJson(request.headers['content-type'], request.body, savedTokenSchema);
    await write(reply, tokenKey(id), record);
    await turnOn(reply);
    done(request, 'restored a token', { token: id, name: record.name, roles: record.roles });
    return { id, name: record.name };
  });
  app.delete(`${tokensPath}*`, async (request, reply) => {
    enter(request);
    const [id, record] = findToken(table.tokens, nameIn(request.url, tokensPath));
    const tokens = new Map([...table.tokens].filter(([other]) => other !== id));
    const warnings = lockoutWarnings(table, { roles: table.roles, tokens }, Date.now());
    await write(reply, tokenKey(id), null);
    done(request, 'deleted a token', { token: id, name: record.name });
    return { id, name: record.name, ...warn(warnings) };
  });
}

/** By its ID, or by a name that no other token has. */
function findToken(tokens: ReadonlyMap<string, TokenRecord>, given: string): readonly [string, TokenRecord] {
  const matches = [...tokens].filter(([id, { name }]) => (tokens.has(given) ? id : name) === given);
  const [found] = matches;
  if (found === undefined) throw new HttpError('NOT_FOUND', `token ${given} does not exist`);
  if (matches.length === 1) return found;
  const ids = matches.map(([id]) => id).join(', ');
  throw new HttpError('BAD_REQUEST', `${matches.length} tokens are named ${given}: specify one of the IDs ${ids}`);
}
