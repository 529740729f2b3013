import type { ControlOperation, Operation } from './operations.ts';

/** A late renewal loses a lock, so renewals are never queued or rejected for load. */
export function isRenewal({ kind }: Operation | ControlOperation): boolean {
  return kind === 'leaseKeepAlive' || kind === 'renewLeases';
}
