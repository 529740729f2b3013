/** A place in a valid text that some parsers refuse or read differently. */
export interface Hazard {
  readonly offset: number;
  readonly message: string;
  /** Required if `message` quotes the text. */
  readonly secretMessage?: string;
}
