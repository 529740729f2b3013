import type { FastifyReply, FastifyRequest } from 'fastify';
import { unconfirmedWarnings } from '@skerry/delivery-records';
import { accessEnabledKey, type AuditAction, type NodeAccess } from '@skerry/node';
import { markAudited } from './audit-routes.ts';
import { requireOperate, senderOf, setCaller } from './callers.ts';
import type { Confirmation, HttpDispatcher } from './dispatcher.ts';
import { rejectExpiry } from './expiry.ts';
import { readQuery } from './parameters.ts';
import { HttpError } from './problem.ts';
import { writeSystemRecord } from './system-records.ts';

/** How long the regions that are up may take to confirm a change. */
const confirmMs = 5_000;

/** The steps shared by all routes that administer access rules. */
export class AccessAdmin {
  readonly access: NodeAccess;
  readonly #dispatcher: HttpDispatcher;

  constructor(dispatcher: HttpDispatcher, access: NodeAccess) {
    this.#dispatcher = dispatcher;
    this.access = access;
  }

  /** Throws unless the caller has the `operate` right. The rest of the request runs with the node's own privileges. */
  authorize(request: FastifyRequest): void {
    const { raw } = request;
    if (!this.access.isOn)
      throw new HttpError(
        'FORBIDDEN',
        'access control is off: start the nodes with --bootstrap-token, and send that token with the request',
      );
    requireOperate(raw);
    rejectExpiry(request);
    setCaller(raw, null);
  }

  requireRoles(roles: readonly string[]): void {
    const unknown = roles.find((role) => !this.access.table.roles.has(role));
    if (unknown !== undefined) throw new HttpError('BAD_REQUEST', `role ${unknown} does not exist: create it first`);
  }

  /** Throws if a change has risks, unless the request accepts them. */
  refuseRisks({ url }: FastifyRequest, risks: readonly string[]): void {
    if (risks.length === 0 || readQuery(url)['allowUnsafe'] === 'true') return;
    const remedy = 'Nothing was changed. To accept the risk, pass --allow-unsafe, or ?allowUnsafe=true over HTTP';
    throw new HttpError('BAD_REQUEST', `${risks.join(', and ')}. ${remedy}`);
  }

  /**
   * Stores a record and turns access control on. Every node then requires tokens, even one started without a bootstrap
   * token.
   */
  async store(reply: FastifyReply, key: string, record: object): Promise<void> {
    await writeSystemRecord(this.#dispatcher, reply, { key, record });
    await writeSystemRecord(this.#dispatcher, reply, { key: accessEnabledKey, record: {} });
  }

  delete(reply: FastifyReply, key: string): Promise<void> {
    return writeSystemRecord(this.#dispatcher, reply, { key, record: null });
  }

  audit({ raw }: FastifyRequest, what: AuditAction, details: Readonly<Record<string, unknown>>): void {
    markAudited(raw);
    this.access.audit.write(senderOf(raw), what, details);
  }

  /**
   * Returns the response fields of a stored change: the regions that have it and those that lack it, unless the cluster has one region,
   * and the warnings, which it also logs.
   */
  async report(
    reply: FastifyReply,
    given: readonly string[] = [],
  ): Promise<Partial<Confirmation> & { readonly warnings?: readonly string[] }> {
    this.access.warn(given);
    const regions = this.#dispatcher.hasOtherRegions ? await this.#dispatcher.confirmRegions(reply, confirmMs) : null;
    const warnings = [...given, ...(regions === null ? [] : unconfirmedWarnings(regions.unconfirmed))];
    return { ...regions, ...(warnings.length > 0 && { warnings }) };
  }
}
