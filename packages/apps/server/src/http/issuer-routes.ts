import { isDeepStrictEqual } from 'node:util';
import { loginPath } from '@skerry/protocol';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { z } from 'zod';
import {
  explain,
  bindingSchema,
  issuerSchema,
  bindingKey,
  issuerKey,
  bindingRisks,
  bindingWarnings,
  clientSecretRisks,
  type IssuerRecord,
  type NodeAccess,
} from '@skerry/node';
import type { AccessAdmin } from './access-admin.ts';
import { readJson } from './json.ts';
import { nameIn } from './parameters.ts';
import { HttpError } from './problem.ts';

const [issuersPath, bindingsPath] = ['/v1/access/issuers/', '/v1/access/bindings/'];
const publicSecretWarning =
  'anybody who can reach a node can read the client secret, so the client must serve only to sign in to Skerry';
const explainSchema = z.strictObject({ token: z.string() });

/** Adds the public route that tells a caller without a token where to get one. */
export function addLoginRoute(app: FastifyInstance, access: NodeAccess): void {
  app.get(loginPath, { config: { isPublic: true } }, async () => {
    if (!access.hasLoadedRules) throw new HttpError('NO_LEADER', 'the node is not ready yet');
    const options = access.loginOptions();
    const problem = options.issuers.length === 0 && access.isOn ? access.table.undecidedProblem() : null;
    if (problem !== null) throw new HttpError(problem.code, problem.detail);
    return options;
  });
}

/** Adds the routes that manage issuers and bindings, and the route that explains a JWT. */
export function addIssuerRoutes(app: FastifyInstance, admin: AccessAdmin): void {
  const { access } = admin;
  const { issuers } = access.table;
  app.put(`${issuersPath}*`, async (request, reply) => {
    const { name, record } = readRecord(admin, request, { path: issuersPath, schema: issuerSchema });
    requireLoginSettings(record);
    requireDistinct(access, name, record);
    admin.refuseRisks(request, issuerRisks(access, name, record));
    await admin.store(reply, issuerKey(name), record);
    const { jwks, ca, clientSecret, ...settings } = record;
    const keyIds = jwks?.keys.map(({ kid }) => kid ?? null);
    const [hasCa, hasClientSecret] = [ca !== undefined, clientSecret !== undefined];
    admin.audit(request, ['set', 'an issuer'], { issuer: name, ...settings, keyIds, hasCa, hasClientSecret });
    const keys = issuers.byName.get(name)?.keys;
    await keys?.untilFetched();
    const warnings = [
      ...(keys?.failure == null ? [] : [`cannot fetch the signing keys: ${keys.failure}`]),
      ...(hasClientSecret ? [publicSecretWarning] : []),
    ];
    return { name, ...record, ...(await admin.report(reply, warnings)) };
  });
  app.delete(`${issuersPath}*`, async (request, reply) => {
    admin.authorize(request);
    const name = nameIn(request.url, issuersPath);
    if (!issuers.byName.has(name)) throw new HttpError('NOT_FOUND', `issuer ${name} does not exist`);
    // Remaining bindings do not block the deletion, because deleting an issuer can be urgent.
    await admin.delete(reply, issuerKey(name));
    admin.audit(request, ['delete', 'an issuer'], { issuer: name });
    const orphaned = access.bindings().flatMap((binding) => (binding.issuer === name ? binding.name : []));
    const warning = `these bindings remain, and would apply to a new issuer named ${name}: ${orphaned.join(', ')}`;
    return { name, ...(await admin.report(reply, orphaned.length === 0 ? [] : [warning])) };
  });

  app.put(`${bindingsPath}*`, async (request, reply) => {
    const { name, record } = readRecord(admin, request, { path: bindingsPath, schema: bindingSchema });
    const issuer = issuers.byName.get(record.issuer);
    if (issuer === undefined)
      throw new HttpError('BAD_REQUEST', `issuer ${record.issuer} does not exist: create it first`);
    admin.requireRoles(record.roles);
    const risks = bindingRisks(record.claims, issuer.record.url);
    // A script may set a stored binding again on every run.
    if (!isDeepStrictEqual(issuers.bindings.get(name), record)) admin.refuseRisks(request, risks);
    await admin.store(reply, bindingKey(name), record);
    admin.audit(request, ['set', 'a binding'], { binding: name, ...record });
    return { name, ...record, ...(await admin.report(reply, [...risks, ...bindingWarnings(record)])) };
  });
  app.delete(`${bindingsPath}*`, async (request, reply) => {
    admin.authorize(request);
    const name = nameIn(request.url, bindingsPath);
    if (!issuers.bindings.has(name)) throw new HttpError('NOT_FOUND', `binding ${name} does not exist`);
    await admin.delete(reply, bindingKey(name));
    admin.audit(request, ['delete', 'a binding'], { binding: name });
    return { name, ...(await admin.report(reply)) };
  });

  app.post('/v1/access/explain', async (request) => {
    admin.authorize(request);
    const { token } = readJson(request.headers['content-type'], request.body, explainSchema);
    return explain(token, access.table, access.nowMs);
  });
}

function readRecord<Stored>(
  admin: AccessAdmin,
  request: FastifyRequest,
  { path, schema }: { readonly path: string; readonly schema: z.ZodType<Stored> },
): { readonly name: string; readonly record: Stored } {
  admin.authorize(request);
  const name = nameIn(request.url, path);
  return { name, record: readJson(request.headers['content-type'], request.body, schema) };
}

/** The risks that the record adds to those of the stored issuer. */
function issuerRisks(access: NodeAccess, name: string, record: IssuerRecord): string[] {
  const stored = access.table.issuers.byName.get(name)?.record;
  // Bindings outlive a change or a deletion of their issuer, and can admit strangers once it is GitHub or GitLab.
  const ofBindings = access.bindings().flatMap(({ name: binding, issuer, claims }) => {
    if (issuer !== name) return [];
    const known = bindingRisks(claims, stored?.url ?? '');
    return bindingRisks(claims, record.url).flatMap((risk) => (known.includes(risk) ? [] : `${binding}: ${risk}`));
  });
  return [...(stored?.clientSecret === record.clientSecret ? [] : clientSecretRisks(record)), ...ofBindings];
}

function requireLoginSettings({ clientId, clientSecret, promptConsent }: IssuerRecord): void {
  if (clientId === undefined && (clientSecret !== undefined || promptConsent !== undefined))
    throw new HttpError(
      'BAD_REQUEST',
      "an issuer's client secret and prompt for consent need a client ID (--client-id)",
    );
}

/**
 * Each token must match exactly one issuer. Only static keys can distinguish two issuers with the same URL and
 * audience, such as two Kubernetes clusters.
 */
function requireDistinct(access: NodeAccess, name: string, { url, audience, jwks }: IssuerRecord): void {
  const keysOf = (set: IssuerRecord['jwks']): string[] => set?.keys.map(({ n, x }) => n ?? x ?? '') ?? ['fetched'];
  const sharesKeys = (other: IssuerRecord): boolean => keysOf(other.jwks).some((key) => keysOf(jwks).includes(key));
  const duplicate = access
    .issuers()
    .find((other) => other.name !== name && other.url === url && other.audience === audience && sharesKeys(other));
  if (duplicate !== undefined)
    throw new HttpError(
      'BAD_REQUEST',
      `issuer ${duplicate.name} has the same URL, audience and keys: add a binding to it`,
    );
}
