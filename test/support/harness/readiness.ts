import { pauseToPoll } from './until.ts';

export interface Readiness {
  /** The HTTP status, or 0 if the node did not respond. */
  readonly status: number;
  /** Why the node is not ready. */
  readonly detail: string;
}

/** Faster polling takes the CPU time that a starting node needs. */
const pollMsMin = 20;

/** Queries a node's `/readyz`. */
export async function readinessOf(adminUrl: string, mode = 'consistent', init: RequestInit = {}): Promise<Readiness> {
  try {
    const response = await fetch(`${adminUrl}/readyz?mode=${mode}`, init);
    const { detail = '' } = (await response.json()) as { detail?: string };
    return { status: response.status, detail };
  } catch (error) {
    return { status: 0, detail: String((error as Error).cause ?? error) };
  }
}

/** Counts a node as ready if only its region's synchronization is missing, for which the test must first start other regions. */
export function exceptSynchronization(readiness: Readiness): Readiness {
  return readiness.detail.includes('has not synchronized') ? { ...readiness, status: 200 } : readiness;
}

/** Polls until a node is ready. After `timeoutMs`, throws an error with the node's last reason. */
export async function untilReady(name: string, query: () => Promise<Readiness>, timeoutMs = 60_000): Promise<void> {
  const startMs = performance.now();
  for (let readiness = await query(); readiness.status !== 200; readiness = await query()) {
    if (performance.now() > startMs + timeoutMs)
      throw new Error(`${name} is not ready after ${timeoutMs} ms: ${readiness.detail}`);
    await pauseToPoll(startMs, pollMsMin);
  }
}
