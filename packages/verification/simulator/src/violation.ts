/** A violation of an invariant in a run. */
export interface RunViolation {
  /** An invariant number such as `I1`, or a short name for an invariant that has no number. */
  readonly invariant: string;
  readonly message: string;
}
