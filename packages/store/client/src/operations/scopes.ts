import { globalCallProblem, lockStepOf, type ConditionalWrite, type RegionCount, type Scope } from '@skerry/protocol';
import { SkerryError } from '../errors.ts';

/* Decides where a conditional write is decided (I38). */

/**
 * @internal The options of Skerry's own conditions, such as those of a rollout. They only order the writes of one region, so they work
 * during a cut, and continue in whichever region the client uses.
 */
export const inCurrentRegion: { readonly scope: Scope } = { scope: 'current' as Scope };

export interface ScopeChoice {
  /** The call's own option, and that of its client. */
  readonly scope: Scope | undefined;
  readonly clientScope: Scope | undefined;
  readonly regions: RegionCount | 'global' | undefined;
  readonly hasGlobalConditions: boolean;
  readonly hasOneVoter: boolean;
}

export interface ScopedWrite {
  readonly operation: ConditionalWrite;
  readonly regions: RegionCount | 'global' | undefined;
  /** `'home'`: only the home region may serve it. `'any'`: it leaves a lost region even without `failover`. */
  readonly placement: 'home' | 'usual' | 'any';
}

export function scopedWrite(write: ConditionalWrite, choice: ScopeChoice): ScopedWrite {
  const { regions } = choice;
  const scope = choice.scope ?? (regions === 'global' ? 'global' : choice.clientScope === 'region' ? 'region' : null);
  if (scope !== null && scope !== 'global') {
    if (regions === 'global')
      throw new SkerryError({
        code: 'BAD_REQUEST',
        detail: "scope: 'region' cannot be combined with regions: 'global'",
      });
    return { operation: write, regions, placement: scope === 'region' ? 'home' : 'usual' };
  }
  const problem = globalCallProblem(write);
  if (scope === 'global' && problem !== null) throw new SkerryError({ code: 'BAD_REQUEST', detail: problem });
  // The node refuses a write that is not global, if it should have been, and says why.
  const isNamed = (scope ?? choice.clientScope) === 'global';
  const isGlobal = problem === null && (isNamed || choice.hasGlobalConditions || lockStepOf(write) !== null);

  const operation = { ...write, oneWinner: { waitsFor: regions ?? 1 } };
  // The only region that is left of a cluster need not be the client's home.
  if (!isGlobal) return { operation, regions, placement: choice.hasOneVoter ? 'usual' : 'home' };
  return { operation, regions: 'global', placement: scope === 'global' ? 'any' : 'usual' };
}
