import type { Turn } from '../lib/turns.ts';
import type { FleetData, FleetResult } from './measure.ts';

/** Fleet data with the given rounds of each system. Counts default to a clean turn, and costs to 1. */
export function fleetDataOf(bySystem: Readonly<Record<string, readonly Partial<FleetResult>[]>>): FleetData {
  const costs = { joinCpuMs: 1, joinSeconds: 1, eventCpuUs: 1, lastWatcherMs: 1, memoryKB: 1 };
  const clean = { joined: 10, delivered: 20, missed: 0, failed: 0, clientJoinCpuMs: 1, clientEventCpuUs: 1, ...costs };
  const turns = Object.entries(bySystem).flatMap(([system, rounds]) =>
    rounds.map((result, index): Turn<FleetResult> => ({ system, round: index + 1, result: { ...clean, ...result } })),
  );
  const timing = { pauseMs: 150, joinTimeoutMs: 1, deliveryTimeoutMs: 1 };
  const load = { prefix: 'a', keys: 1, valueBytes: 8, instances: 10, starting: 2, writes: 2, nodes: 3, ...timing };
  return { load, rounds: Math.max(...turns.map(({ round }) => round)), turns };
}
