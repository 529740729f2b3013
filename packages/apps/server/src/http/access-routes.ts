import type { FastifyInstance } from 'fastify';
import {
  newToken,
  roleKey,
  roleSchema,
  savedTokenSchema,
  tokenKey,
  tokenRequestSchema,
  lockoutWarnings,
  prefixWarnings,
  type NodeAccess,
  type TokenRecord,
} from '@skerry/node';
import { auditRoutes, auditUnauthenticated } from './audit-routes.ts';
import { callerOf } from './callers.ts';
import { AccessAdmin } from './access-admin.ts';
import type { HttpDispatcher } from './dispatcher.ts';
import { addIssuerRoutes, addLoginRoute } from './issuer-routes.ts';
import { readJson } from './json.ts';
import { nameIn } from './parameters.ts';
import { HttpError } from './problem.ts';

const [rolesPath, tokensPath] = ['/v1/access/roles/', '/v1/access/tokens/'];

/** The routes under `/v1/access`. */
export function addAccessRoutes(app: FastifyInstance, dispatcher: HttpDispatcher, access: NodeAccess): void {
  const { table, audit } = access;
  const admin = new AccessAdmin(dispatcher, access);
  auditRoutes(app, audit, '/v1/access/');
  auditUnauthenticated(app, audit);
  addRoleRoutes(app, admin);
  addTokenRoutes(app, admin);
  addIssuerRoutes(app, admin);
  addLoginRoute(app, access);

  app.get('/v1/access', async (request) => {
    admin.authorize(request);
    return { roles: access.roles(), tokens: access.tokens(), issuers: access.issuers(), bindings: access.bindings() };
  });
  // Any caller may query the rights of its own token.
  app.get('/v1/access/self', async ({ raw }) => {
    const caller = callerOf(raw);
    return {
      name: caller?.name ?? null,
      author: caller?.author ?? null,
      isOn: table.isOn,
      rules: caller?.rights()?.rules ?? [],
      limit: caller?.limiter()?.limit ?? {},
      ...(caller?.login && { login: caller.login }),
    };
  });
}

function addRoleRoutes(app: FastifyInstance, admin: AccessAdmin): void {
  const { access } = admin;
  const { table } = access;
  app.put(`${rolesPath}*`, async (request, reply) => {
    admin.authorize(request);
    const name = nameIn(request.url, rolesPath);
    const record = readJson(request.headers['content-type'], request.body, roleSchema);
    const prefixes = record.rules.map(({ prefix }) => prefix);
    const warnings = [
      ...prefixWarnings(`role ${name}: the prefix`, prefixes),
      ...lockoutWarnings(table, { roles: new Map(table.roles).set(name, record), tokens: table.tokens }, Date.now()),
    ];
    await admin.store(reply, roleKey(name), record);
    admin.audit(request, ['set', 'a role'], { role: name, ...record });
    return { name, ...record, ...(await admin.report(reply, warnings)) };
  });
  app.delete(`${rolesPath}*`, async (request, reply) => {
    admin.authorize(request);
    const name = nameIn(request.url, rolesPath);
    if (!table.roles.has(name)) throw new HttpError('NOT_FOUND', `role ${name} does not exist`);
    const users = access.tokens().filter(({ roles }) => roles.includes(name));
    if (users.length > 0)
      throw new HttpError(
        'BAD_REQUEST',
        `role ${name} is used by ${users.map((user) => user.name).join(', ')}: delete these tokens first`,
      );
    const bindings = access.bindings().filter(({ roles }) => roles.includes(name));
    if (bindings.length > 0)
      throw new HttpError(
        'BAD_REQUEST',
        `role ${name} is used by ${bindings.map((binding) => binding.name).join(', ')}: change or delete these bindings first`,
      );
    await admin.delete(reply, roleKey(name));
    admin.audit(request, ['delete', 'a role'], { role: name });
    return { name, ...(await admin.report(reply)) };
  });
}

function addTokenRoutes(app: FastifyInstance, admin: AccessAdmin): void {
  const { table } = admin.access;
  app.post('/v1/access/tokens', async (request, reply) => {
    admin.authorize(request);
    const body = readJson(request.headers['content-type'], request.body, tokenRequestSchema);
    const nowMs = Date.now();
    admin.requireRoles(body.roles);
    if (body.endMs !== null && body.endMs <= nowMs) throw new HttpError('BAD_REQUEST', 'endMs: must be in the future');
    const { id, text, hash } = newToken();
    const record: TokenRecord = { ...body, hash, madeMs: nowMs };
    await admin.store(reply, tokenKey(id), record);
    admin.audit(request, ['make', 'a token'], { token: id, ...body });
    const report = await admin.report(reply);
    return reply.code(201).send({ id, ...body, token: text, ...report });
  });
  app.put(`${tokensPath}*`, async (request, reply) => {
    admin.authorize(request);
    const id = nameIn(request.url, tokensPath);
    const record = readJson(request.headers['content-type'], request.body, savedTokenSchema);
    await admin.store(reply, tokenKey(id), record);
    admin.audit(request, ['restore', 'a token'], { token: id, name: record.name, roles: record.roles });
    return { id, name: record.name, ...(await admin.report(reply)) };
  });
  app.delete(`${tokensPath}*`, async (request, reply) => {
    admin.authorize(request);
    const [id, record] = findToken(table.tokens, nameIn(request.url, tokensPath));
    const tokens = new Map([...table.tokens].filter(([other]) => other !== id));
    const warnings = lockoutWarnings(table, { roles: table.roles, tokens }, Date.now());
    await admin.delete(reply, tokenKey(id));
    admin.audit(request, ['delete', 'a token'], { token: id, name: record.name });
    return { id, name: record.name, ...(await admin.report(reply, warnings)) };
  });
}

/** Finds a token by its ID, or by its name if that is unique. */
function findToken(tokens: ReadonlyMap<string, TokenRecord>, idOrName: string): readonly [string, TokenRecord] {
  const matches = [...tokens].filter(([id, { name }]) => (tokens.has(idOrName) ? id : name) === idOrName);
  const [found] = matches;
  if (found === undefined) throw new HttpError('NOT_FOUND', `token ${idOrName} does not exist`);
  if (matches.length === 1) return found;
  const ids = matches.map(([id]) => id).join(', ');
  throw new HttpError('BAD_REQUEST', `${matches.length} tokens are named ${idOrName}: specify one of the IDs ${ids}`);
}
