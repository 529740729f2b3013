/** A problem that `skerry status` and the console show to an operator. */
export interface Warning {
  /** A sentence that describes the problem. */
  readonly what: string;
  /** A sentence that gives the remedy. */
  readonly todo: string;
}
