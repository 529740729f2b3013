import { recordFixesStages } from '@skerry/delivery-records';
import {
  concernsMap,
  forNodeWithoutExpiry,
  hasTypedSteps,
  type ControlOperation,
  type Operation,
} from '@skerry/protocol';
import type { Link } from '../connection/link.ts';

/** Returns the operation as the link's node can read it, or the name of the part that needs a later release. */
export function operationFor(
  link: Link,
  operation: Operation | ControlOperation,
): Operation | ControlOperation | string {
  if (operation.kind === 'restore' && !link.knowsRestore) return 'restoring a value in one step';
  if (operation.kind === 'txn' && !link.knowsTypedSteps && hasTypedSteps(operation))
    return 'a transaction that reads or updates a data type';
  if (!link.knowsMaps && concernsMap(operation)) return 'a map';
  // Such a node would store the rule, and enforce only its other fields.
  if (!link.knowsFixedStages && operation.kind === 'set' && recordFixesStages(operation.key, operation.value))
    return 'a protection with stages or a minimum bake time';
  return link.knowsExpiry ? operation : (forNodeWithoutExpiry(operation) ?? 'a deadline');
}
