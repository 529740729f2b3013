import { clientId, regionId } from '@skerry/base';
import { globalTicketOf, globalTicketText, globalWriteId, type WriteId } from '@skerry/protocol';
import type { Answer, ClientRequest } from '@skerry/replica';
import { describe, expect, it } from 'vitest';
import { refusalOfWrite } from './retry-refusal.ts';

const client = clientId('a'.repeat(32));
const refusal = { kind: 'error', code: 'FROZEN', detail: 'a freeze' } as const;
const ticketOf = (id: WriteId): string => globalTicketText(globalTicketOf('k', id));

/** `outcome` is what the core reports about the earlier attempts. */
async function refuse(id: WriteId, outcome: 'applied' | 'notApplied' | 'undecided') {
  const asked: ClientRequest['operation'][] = [];
  const ask = async ({ operation }: ClientRequest): Promise<Answer> => {
    asked.push(operation);
    return { kind: 'key', valid: false, timeout: outcome === 'undecided', value: null, version: null, outcome };
  };
  const operation = { kind: 'delete', key: 'k', consistent: true } as const;
  const context = { region: regionId('r1'), partition: 0, ask };
  return {
    answer: await refusalOfWrite({ operation, id, timeoutMs: 100, regions: 'global' }, refusal, context),
    asked,
  };
}

describe('a global write that a rule refuses (I8)', () => {
  const retry = globalWriteId(client, true);

  it('gets a definite error at once if it is a first attempt', async () => {
    expect(await refuse(globalWriteId(client, false), 'applied')).toEqual({ answer: refusal, asked: [] });
  });

  it.each([
    ['notApplied', refusal],
    ['applied', null],
    ['undecided', { ...refusal, ticket: ticketOf(retry) }],
  ] as const)('resolves its global ticket if it is a retry: %s', async (outcome, answer) => {
    expect(await refuse(retry, outcome)).toEqual({ answer, asked: [{ kind: 'resolve', ticket: ticketOf(retry) }] });
  });

  it('leaves its ticket to the caller if it has an idempotency key', async () => {
    const idempotency = { name: 'b'.repeat(32), fingerprint: 'c'.repeat(32), keepMs: 1, mode: 'write' } as const;
    const id = { ...globalWriteId(client, false), idempotency };
    expect(await refuse(id, 'notApplied')).toEqual({ answer: { ...refusal, ticket: ticketOf(id) }, asked: [] });
  });
});
