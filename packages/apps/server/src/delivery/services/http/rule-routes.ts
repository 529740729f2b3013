import {
  changeRuleKey,
  changeRuleProblem,
  changeRulesIn,
  changeRulesPrefix,
  encodeChangeRule,
  type ChangeRule,
  type ChangeRuleInput,
} from '@skerry/delivery-records';
import { httpFreezeBodySchema, httpProtectionBodySchema, type HttpRulesResponse } from '@skerry/protocol';
import type { Answer } from '@skerry/replica';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { RuleWrite } from '@skerry/node/delivery';
import { countdown } from '@skerry/node';
import { expectAnswer, requireInTime } from '../../../http/bodies.ts';
import type { HttpDispatcher } from '../../../http/dispatcher.ts';
import { readJson } from '../../../http/json.ts';
import { nameIn, readTimeoutOf, timeoutMsOf } from '../../../http/parameters.ts';
import { HttpError } from '../../../http/problem.ts';
import { sendWritten } from '../../../http/replies.ts';

const pageLimit = 100;

/** The routes under `/v1/rules`. The request path authorizes and audits their operations, as it does those of the client library. */
export function addRuleRoutes(app: FastifyInstance, dispatcher: HttpDispatcher, bodyLimit: number): void {
  app.get('/v1/rules', (_request, reply) => listRules(dispatcher, reply));
  for (const kind of ['protection', 'freeze'] as const) {
    const path = `/v1/rules/${kind}/`;
    app.put(`${path}*`, { bodyLimit }, async (request, reply) => {
      const rule = ruleIn(request, kind, nameIn(request.url, path));
      const problem = changeRuleProblem(rule);
      if (problem !== null) throw new HttpError('BAD_REQUEST', problem);
      const [key, value] = [changeRuleKey(rule), encodeChangeRule(rule)];
      return writeRule(dispatcher, reply, { kind: 'set', key, value, consistent: true });
    });
    app.delete(`${path}*`, async (request, reply) => {
      const key = changeRuleKey({ kind, name: nameIn(request.url, path) });
      return writeRule(dispatcher, reply, { kind: 'delete', key, consistent: true });
    });
  }
}

function ruleIn({ headers, body }: FastifyRequest, kind: ChangeRule['kind'], name: string): ChangeRuleInput {
  return kind === 'freeze'
    ? { kind, name, ...readJson(headers['content-type'], body, httpFreezeBodySchema) }
    : { kind, name, ...readJson(headers['content-type'], body, httpProtectionBodySchema) };
}

async function writeRule(dispatcher: HttpDispatcher, reply: FastifyReply, write: RuleWrite): Promise<unknown> {
  const timeoutMs = timeoutMsOf(dispatcher.parameters(reply, ['blocking', 'timeout']));
  const answer = expectAnswer(await dispatcher.write(reply, write, { key: write.key, timeoutMs }), 'key');
  return sendWritten(reply, { ...answer, value: null }, dispatcher.region);
}

async function listRules(dispatcher: HttpDispatcher, reply: FastifyReply): Promise<HttpRulesResponse> {
  const parameters = dispatcher.parameters(reply, ['consistent', 'blocking', 'timeout']);
  const { consistent = true } = parameters;
  const leftMs = countdown(readTimeoutOf(parameters).timeoutMs);
  const rules: ChangeRule[] = [];
  for (let after: string | null = ''; after !== null;) {
    const query = { prefix: changeRulesPrefix, after, limit: pageLimit, keysOnly: false, consistent };
    const answer: Answer = await dispatcher.list(reply, { kind: 'list', ...query }, leftMs());
    const page = expectAnswer(answer, 'list');
    requireInTime(page);
    rules.push(...changeRulesIn(page.entries));
    after = page.next;
  }
  return { rules };
}
