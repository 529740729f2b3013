import type { ChangeRule, Freeze, GlobalProtection, Protection } from '@skerry/delivery-records';
import { z } from 'zod';

/* The HTTP bodies of protections and freezes. `changeRuleProblem` checks their limits. */

type Body<Rule extends ChangeRule, Required extends keyof Rule> = Pick<Rule, Required> &
  Partial<Omit<Rule, 'kind' | 'name'>>;

export interface HttpRulesResponse {
  readonly rules: readonly ChangeRule[];
}

const patterns = z.array(z.string()).readonly();
const milliseconds = z.int().min(0);
const message = z.string().nullable();
const scope = { keys: patterns, except: patterns.exactOptional(), message: message.exactOptional() };
const staging = { stages: z.array(z.string()).readonly().exactOptional(), minBakeMs: milliseconds.exactOptional() };
const stored = { name: z.string(), keys: patterns, except: patterns, message };

export const httpProtectionBodySchema: z.ZodType<Body<Protection, 'keys'>> = z.strictObject({
  ...scope,
  minRolloutMs: milliseconds.exactOptional(),
  ...staging,
});

export const httpGlobalProtectionBodySchema: z.ZodType<Body<GlobalProtection, 'keys'>> = z.strictObject(scope);

export const httpFreezeBodySchema: z.ZodType<Body<Freeze, 'keys' | 'untilMs'>> = z.strictObject({
  ...scope,
  fromMs: milliseconds.nullable().exactOptional(),
  untilMs: milliseconds,
});

export const httpRulesResponseSchema: z.ZodType<HttpRulesResponse> = z.object({
  rules: z.array(
    z.union([
      z.object({ kind: z.literal('protection'), ...stored, minRolloutMs: milliseconds, ...staging }),
      z.object({ kind: z.literal('global'), ...stored }),
      z.object({ kind: z.literal('freeze'), ...stored, fromMs: milliseconds.nullable(), untilMs: milliseconds }),
    ]),
  ),
});
