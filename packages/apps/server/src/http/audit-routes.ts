import type { IncomingMessage } from 'node:http';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Audit, AuditAction } from '@skerry/node';
import { HttpError } from './problem.ts';
import { callerOf, senderOf } from './callers.ts';

/** The `what` of audit lines, by route. Other routes that change something are named by method and path. */
const actions: Readonly<Record<string, AuditAction>> = {
  'PUT /v1/access/roles/*': ['set', 'a role'],
  'DELETE /v1/access/roles/*': ['delete', 'a role'],
  'POST /v1/access/tokens': ['make', 'a token'],
  'PUT /v1/access/tokens/*': ['restore', 'a token'],
  'DELETE /v1/access/tokens/*': ['delete', 'a token'],
  'PUT /v1/access/issuers/*': ['set', 'an issuer'],
  'DELETE /v1/access/issuers/*': ['delete', 'an issuer'],
  'PUT /v1/access/bindings/*': ['set', 'a binding'],
  'DELETE /v1/access/bindings/*': ['delete', 'a binding'],
  'POST /v1/access/explain': ['explain', 'a token'],
  'PUT /v1/schemas/*': ['set', 'a schema'],
  'DELETE /v1/schemas/*': ['delete', 'a schema'],
  'POST /admin/members': 'changeMembers',
  'POST /admin/transfer': 'transferLeadership',
  'POST /admin/regions': 'changeRegions',
  'POST /admin/revisions': 'setHistory',
  'POST /admin/upgrade': 'finalizeUpgrade',
  'GET /admin/backup': 'backup',
  'POST /admin/backup/cut': 'backup',
  'POST /admin/backup/restore': ['begin', 'a restore'],
};

const keyless = /^\/(openapi|v1\/(access|schemas|rules|receipts|tickets|regions|status))/;

/** Their bodies hold a JWT, or may hold a private key by mistake. */
const secretBodies = /^\/v1\/access\/(explain|issuers)/;

const detailLengthMax = 1_024;

const recorded = new WeakSet<IncomingMessage>();

/** The request has, or will get, a more specific audit line. */
export function markAudited(request: IncomingMessage): void {
  recorded.add(request);
}

/** Gives every administrative request under `path` one audit line, wherever it is rejected. */
export function auditRoutes(app: FastifyInstance, audit: Audit, path: string): void {
  const record = (request: FastifyRequest, outcome: object): void => {
    const { method, url, raw, body, routeOptions } = request;
    if (recorded.has(raw) || routeOptions.url?.startsWith(path) !== true) return;
    const route = `${method} ${routeOptions.url}`;
    const what = actions[route] ?? (method === 'GET' || method === 'HEAD' ? null : route);
    if (what === null) return;
    recorded.add(raw);
    const isShown = Buffer.isBuffer(body) && !secretBodies.test(routeOptions.url);
    const given = isShown ? { body: body.toString('utf8', 0, detailLengthMax) } : {};
    audit.write(senderOf(raw), what, { url: url.slice(0, detailLengthMax), ...given, ...outcome });
  };
  app.addHook('onError', async (request, _reply, error) => record(request, failureOf(error)));
  app.addHook('onSend', async (request, reply, payload) => {
    if (reply.statusCode < 400) record(request, {});
    return payload;
  });
}

/** A key request without a valid token is rejected before it becomes an operation, so it is recorded here. */
export function auditUnauthenticated(app: FastifyInstance, audit: Audit): void {
  app.addHook('onError', async ({ method, raw, params, query, routeOptions: { url = '' } }, _reply, error) => {
    if (!(error instanceof HttpError) || error.problem.code !== callerOf(raw)?.problem()?.code || keyless.test(url))
      return;
    const { key, prefix = '' } = query as Readonly<Record<string, unknown>>;
    const single = (params as Readonly<Record<string, unknown>>)['*'] ?? key;
    const named = String(single ?? prefix).slice(0, detailLengthMax);
    if (audit.covers(named, single === undefined))
      audit.write(senderOf(raw), `${method} ${url}`, { keys: [named], refused: error.message });
  });
}

function failureOf(error: Error & { readonly statusCode?: number }): object {
  if (!(error instanceof HttpError))
    return { [(error.statusCode ?? 500) < 500 ? 'refused' : 'unknown']: error.message };
  return { [error.problem.definite ? 'refused' : 'unknown']: error.message };
}
