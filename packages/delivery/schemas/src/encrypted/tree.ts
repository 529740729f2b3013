/* A SOPS file as a tree, whatever its syntax. Unlike a parsed value, it keeps comments and duplicate keys, which can hold plaintext. */

interface Placed {
  /** The position in the file's text. */
  readonly offset: number;
}

export interface Branch extends Placed {
  readonly kind: 'branch';
  /** A field's name, or an index in a list. */
  readonly key: string | number;
  readonly children: Entry[];
}

export interface Leaf extends Placed {
  readonly kind: 'leaf';
  readonly key: string | number;
  /** Empty for a null. */
  readonly text: string;
}

export interface Comment extends Placed {
  readonly kind: 'comment';
  readonly text: string;
  /** True if the comment follows a key or a value on its line. It then applies to that entry, and not to the next one. */
  readonly isTrailing?: boolean;
}

export type Entry = Branch | Leaf | Comment;

/** The top-level entries of one document. The metadata is the branch with the key {@link metadataKey}. */
export type Tree = readonly Entry[];

export const metadataKey = 'sops';
