import { addTo } from '@skerry/base';
import { mismatchOf, valuesAt, type Claims } from './claims.ts';
import type { BindingRecord, ClaimCondition } from './records.ts';

/**
 * Finds the roles that the bindings of one JWT issuer grant. A *binding* grants roles to the tokens that meet all of
 * its claim conditions. Every connection repeats this lookup after a change of the rules, so each binding is indexed by
 * its rarest condition, and a token is compared only with the bindings whose indexed condition it meets.
 */
export class BindingIndex {
  /** By the name of a claim, then by its value. */
  readonly #bindings = new Map<string, Map<string, BindingRecord[]>>();

  constructor(bindings: readonly BindingRecord[]) {
    const counts = new Map<string, number>();
    const keyOf = ({ name, value }: ClaimCondition): string => JSON.stringify([name, value]);
    const countOf = (condition: ClaimCondition): number => counts.get(keyOf(condition)) ?? 0;
    for (const condition of bindings.flatMap(({ claims }) => claims))
      counts.set(keyOf(condition), countOf(condition) + 1);
    for (const binding of bindings) {
      // `bindingSchema` requires at least one condition.
      const { name, value } = binding.claims.reduce((rarest, each) =>
        countOf(each) < countOf(rarest) ? each : rarest,
      );
      const byValue = this.#bindings.get(name) ?? new Map<string, BindingRecord[]>();
      addTo(byValue, value, binding);
      this.#bindings.set(name, byValue);
    }
  }

  /** The granted roles, sorted. Empty if no binding matches. */
  rolesOf(claims: Claims): string[] {
    const roles = new Set<string>();
    for (const [name, byValue] of this.#bindings) {
      for (const binding of valuesAt(claims, name).flatMap((value) => byValue.get(value) ?? [])) {
        if (binding.claims.some((condition) => mismatchOf(claims, condition) !== null)) continue;
        for (const role of binding.roles) roles.add(role);
      }
    }
    return [...roles].toSorted();
  }
}
