import { optional, record, text, type Field, type Fields } from '../encoding/record.ts';

/** The author and message of a write. */
export interface Note {
  readonly author: string | null;
  readonly message: string | null;
}

export const noteFields: Fields<Note> = { author: optional(text), message: optional(text) };
export const noteLayout: Field<Note> = record<Note>(noteFields);
