import type { z } from 'zod';
import { httpRuleWriteResponseSchema } from '../http/http.ts';
import {
  httpFreezeBodySchema,
  httpGlobalProtectionBodySchema,
  httpProtectionBodySchema,
  httpRulesResponseSchema,
} from '../http/rules.ts';
import {
  blocking,
  consistent,
  flag,
  json,
  keyAnswer,
  operation,
  path,
  query,
  regions,
  timeout,
  type JsonObject,
} from './parts.ts';

export const ruleSchemas: Readonly<Record<string, z.ZodType>> = {
  ProtectionBody: httpProtectionBodySchema,
  GlobalProtectionBody: httpGlobalProtectionBodySchema,
  FreezeBody: httpFreezeBodySchema,
  RulesResponse: httpRulesResponseSchema,
  RuleWriteResponse: httpRuleWriteResponseSchema,
};

const allowWeaker = query('allowWeaker', flag, 'Replace a rule with a weaker one, instead of failing with 400.');

function rulePath(kind: 'Protection' | 'GlobalProtection' | 'Freeze', effect: string): JsonObject {
  const noun = kind.replace(/\B[A-Z]/, ' $&').toLowerCase();
  const description =
    'The result. Its warnings say what the change has ended or narrowed, and which patterns look wrong.';
  const parameters = [blocking, timeout, regions];
  const responses = { 200: { ...keyAnswer, description, content: json('RuleWriteResponse') } };
  const summary = `Create or replace a ${noun}. ${effect} Requires the right to operate.`;
  return {
    parameters: [path('name', `The name of the ${noun}: 1 to 64 characters from A-Z a-z 0-9 . _ -.`)],
    put: {
      ...operation(`set${kind}`, summary, [...parameters, allowWeaker], responses),
      requestBody: { required: true, content: json(`${kind}Body`) },
    },
    delete: operation(`delete${kind}`, `Delete a ${noun}. Requires the right to operate.`, parameters, responses),
  };
}

export const rulePaths: JsonObject = {
  '/v1/rules': {
    get: operation(
      'listRules',
      'List the protections and freezes that can cover keys which the caller may read or write.',
      [consistent, blocking, timeout, regions],
      { 200: { description: 'The rules, sorted by kind and then by name.', content: json('RulesResponse') } },
    ),
  },
  '/v1/rules/protection/{name}': rulePath('Protection', 'Its keys change only through a staged rollout.'),
  '/v1/rules/global/{name}': rulePath('GlobalProtection', 'Its keys change only with regions=global.'),
  '/v1/rules/freeze/{name}': rulePath('Freeze', 'Its keys do not change until it ends.'),
};
