/** A problem that `skerry status` and the console show to an operator. */
export interface Warning {
  /** Identifies the problem across nodes, whose texts may differ. */
  readonly id?: string;
  readonly title?: string;
  /** A sentence that describes the problem. */
  readonly what: string;
  /** A sentence that gives the remedy. */
  readonly todo: string;
}
