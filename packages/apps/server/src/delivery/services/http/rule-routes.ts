import {
  changeRuleKey,
  changeRuleProblem,
  changeRulesIn,
  changeRulesPrefix,
  encodeChangeRule,
  newChangeRule,
  safeguardWarnings,
  weakeningProblem,
  type ChangeRule,
  type ChangeRuleInput,
  type ChangeRuleName,
} from '@skerry/delivery-records';
import {
  httpFreezeBodySchema,
  httpGlobalProtectionBodySchema,
  httpProtectionBodySchema,
  type HttpRulesResponse,
} from '@skerry/protocol';
import type { Answer } from '@skerry/replica';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { RuleWrite } from '@skerry/node/delivery';
import { countdown } from '@skerry/node';
import { expectAnswer, requireInTime } from '../../../http/bodies.ts';
import type { HttpDispatcher } from '../../../http/dispatcher.ts';
import { readJson } from '../../../http/json.ts';
import { nameIn, timeoutMsOf } from '../../../http/parameters.ts';
import { HttpError } from '../../../http/problem.ts';
import { sendWritten } from '../../../http/replies.ts';
import { unmatchedPatternWarnings } from './unmatched-patterns.ts';

const pageLimit = 100;

/** The routes under `/v1/rules`. The request path authorizes and audits their operations, as it does those of the client library. */
export function addRuleRoutes(app: FastifyInstance, dispatcher: HttpDispatcher, bodyLimit: number): void {
  app.get('/v1/rules', (_request, reply) => listRules(dispatcher, reply));
  for (const kind of ['protection', 'global', 'freeze'] as const) {
    const path = `/v1/rules/${kind}/`;
    app.put(`${path}*`, { bodyLimit }, async (request, reply) => {
      const rule = ruleIn(request, kind, nameIn(request.url, path));
      const problem = changeRuleProblem(rule);
      if (problem !== null) throw new HttpError('BAD_REQUEST', problem);
      return writeRule(dispatcher, reply, { ...rule, after: newChangeRule(rule) });
    });
    app.delete(`${path}*`, async (request, reply) =>
      writeRule(dispatcher, reply, { kind, name: nameIn(request.url, path), after: null }),
    );
  }
}

function ruleIn({ headers, body }: FastifyRequest, kind: ChangeRule['kind'], name: string): ChangeRuleInput {
  const type = headers['content-type'];
  switch (kind) {
    case 'protection':
      return { kind, name, ...readJson(type, body, httpProtectionBodySchema) };
    case 'global':
      return { kind, name, ...readJson(type, body, httpGlobalProtectionBodySchema) };
    case 'freeze':
      return { kind, name, ...readJson(type, body, httpFreezeBodySchema) };
  }
}

/** Sets a rule, or deletes it if `after` is null. The response says what that has ended or narrowed. */
async function writeRule(
  dispatcher: HttpDispatcher,
  reply: FastifyReply,
  { kind, name, after }: ChangeRuleName & { readonly after: ChangeRule | null },
): Promise<unknown> {
  const parameters = dispatcher.parameters(reply, [
    'blocking',
    'timeout',
    ...(after ? (['allowWeaker'] as const) : []),
  ]);
  const leftMs = countdown(timeoutMsOf(parameters));
  const rules = await dispatcher.withoutRegions(reply, () =>
    readRules(dispatcher, reply, { consistent: true, leftMs }),
  );
  const before = rules.find((rule) => rule.kind === kind && rule.name === name) ?? null;
  const problem = after && weakeningProblem({ before, after }, Date.now(), '?allowWeaker=true');
  if (problem !== null && parameters.allowWeaker !== true) throw new HttpError('BAD_REQUEST', problem);
  const key = changeRuleKey({ kind, name });
  const write: RuleWrite =
    after === null
      ? { kind: 'delete', key, consistent: true }
      : { kind: 'set', key, value: encodeChangeRule(after), consistent: true };
  const answer = expectAnswer(await dispatcher.write(reply, write, { key, timeoutMs: leftMs() }), 'key');
  const body = sendWritten(reply, { ...answer, value: null }, dispatcher.region);
  const warnings = [
    ...safeguardWarnings({ before, after }, Date.now()),
    ...(await unmatchedPatternWarnings(dispatcher, reply, after === null ? [] : [...after.keys, ...after.except])),
  ];
  return { ...body, ...(warnings.length > 0 && { warnings }) };
}

async function listRules(dispatcher: HttpDispatcher, reply: FastifyReply): Promise<HttpRulesResponse> {
  const parameters = dispatcher.parameters(reply, ['consistent', 'blocking', 'timeout']);
  const { consistent = true } = parameters;
  const leftMs = countdown(timeoutMsOf(parameters));
  return { rules: await readRules(dispatcher, reply, { consistent, leftMs }) };
}

async function readRules(
  dispatcher: HttpDispatcher,
  reply: FastifyReply,
  { consistent, leftMs }: { readonly consistent: boolean; readonly leftMs: () => number | null },
): Promise<ChangeRule[]> {
  const rules: ChangeRule[] = [];
  for (let after: string | null = ''; after !== null;) {
    const query = { prefix: changeRulesPrefix, after, limit: pageLimit, keysOnly: false, consistent };
    const answer: Answer = await dispatcher.list(reply, { kind: 'list', ...query }, leftMs());
    const page = expectAnswer(answer, 'list');
    requireInTime(page);
    rules.push(...changeRulesIn(page.entries));
    after = page.next;
  }
  return rules;
}
