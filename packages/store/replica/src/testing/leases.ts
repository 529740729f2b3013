import { utf8Encode } from '@skerry/base';
import {
  noKey,
  sessionGrant,
  type Answer,
  type LeasesOperation,
  type Operation,
  type ProgramStep,
  type SessionSettings,
} from '@skerry/api';
import type { StateMachine } from '../state/state-machine.ts';
import { answerOf } from './history.ts';
import type { World } from './world.ts';

/* Helpers for tests of keyless leases and sessions. */

export const grant = (lease: string, ttlMs = 60_000): Operation => ({ kind: 'leaseGrant', lease, ttlMs, key: noKey });
export const renew = (lease: string): Operation => ({ kind: 'leaseKeepAlive', lease, key: noKey });
export const revoke = (lease: string): Operation => ({ kind: 'leaseRevoke', lease, key: noKey });

export function session(
  lease: string,
  settings: Partial<SessionSettings> = {},
  ttlMs: number | null = null,
): Operation {
  return sessionGrant(lease, { behavior: 'release', lockDelayMs: 0, description: '', ...settings }, ttlMs);
}

export function inspect(name: string, options: Partial<LeasesOperation> = {}): LeasesOperation {
  return { kind: 'leases', name, prefix: false, after: '', limit: 1_000, consistent: true, ...options };
}

export function program(...steps: ProgramStep[]): Operation {
  return { kind: 'program', steps, consistent: true };
}

export function put(key: string, lease?: string): ProgramStep {
  return { kind: 'put', key, value: utf8Encode('v'), ...(lease !== undefined && { lease }) };
}

export function lock(key: string, holder: string, action: 'acquire' | 'release' = 'acquire'): ProgramStep {
  return { kind: 'lock', action, key, value: utf8Encode(holder), flags: '7', session: holder };
}

/** The reason why a program was refused, or null if it was applied. */
export function failureOf(answer: Answer): string | null {
  return answerOf(answer, 'program').failures[0]?.reason ?? null;
}

export function stateAt(world: World, node = 'n1'): StateMachine {
  const [replica] = world.core(node).replicasForTests;
  if (replica === undefined) throw new Error(`${node} has no partition`);
  return replica.state;
}

export function keyNames(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `k/${String(i).padStart(4, '0')}`);
}
