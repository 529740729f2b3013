import { shortened, utf8Decode } from '@skerry/base';
import { parse } from 'lossless-json';
import { ConsulError } from './errors.ts';
import { parseBase64, parseUint64 } from './go-text.ts';

/** A number as it was written, because flags and indexes have 64 bits. */
class JsonNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/**
 * A part of a JSON request body, read by the rules of Go's decoder: names are case-insensitive, and null equals a missing field.
 * The methods take the Go type that Consul's error message names, and throw a {@link ConsulError}.
 */
export class JsonInput {
  readonly #value: unknown;
  /** Starts each error message. */
  readonly #context: string;
  /** Where Consul would store the value. */
  readonly #place: string;

  private constructor(value: unknown, context: string, place: string) {
    this.#value = value;
    this.#context = context;
    this.#place = place;
  }

  static parse(body: Uint8Array, context: string): JsonInput {
    const text = utf8Decode(body);
    const failure = (reason: string): ConsulError => new ConsulError(400, `${context}: ${shortened(reason)}`);
    if (text === null) throw failure('the body is not valid UTF-8');
    if (text.trim() === '') throw failure('EOF');
    try {
      const value = parse(text, null, (digits) => new JsonNumber(digits));
      return new JsonInput(value, context, 'value');
    } catch (error) {
      throw failure(error instanceof RangeError ? 'the JSON is nested too deeply' : (error as Error).message);
    }
  }

  get isNull(): boolean {
    return this.#value === null || this.#value === undefined;
  }

  get isMissing(): boolean {
    return this.#value === undefined;
  }

  /** Null for any other JSON type. */
  get number(): number | null {
    return this.#value instanceof JsonNumber ? Number(this.#value.text) : null;
  }

  /** Reads an object's fields in the order of the body, which decides the error. `path` precedes a field's name in Go. */
  fields<Fields extends Record<string, unknown>>(
    readers: { readonly [Name in keyof Fields]: (field: JsonInput) => Fields[Name] },
    { goType, path, strict }: { readonly goType: string; readonly path: string; readonly strict: boolean },
  ): Fields {
    if (!this.isNull && this.#kind() !== 'object') throw this.#mismatch(goType);
    const names = Object.keys(readers) as (keyof Fields & string)[];
    const fields = {} as Fields;
    const read = (name: keyof Fields & string, value: unknown): void => {
      fields[name] = readers[name](new JsonInput(value, this.#context, `struct field ${path}.${name}`));
    };
    for (const [key, value] of Object.entries(this.#value ?? {})) {
      const name = names.find((known) => known.toLowerCase() === key.toLowerCase());
      // The parser refuses a repeated name, but not one that differs in case, such as `Verb` and `verb`.
      if (name !== undefined && Object.hasOwn(fields, name)) throw this.error(`${name} must occur only once`);
      if (name !== undefined) read(name, value);
      else if (strict) throw this.error(`json: unknown field ${JSON.stringify(key)}`);
    }
    for (const name of names) if (!Object.hasOwn(fields, name)) read(name, undefined);
    return fields;
  }

  items(goType: string): JsonInput[] {
    if (this.isNull) return [];
    if (!Array.isArray(this.#value)) throw this.#mismatch(goType);
    return this.#value.map((item) => new JsonInput(item, this.#context, this.#place));
  }

  string(goType = 'string'): string {
    if (this.isNull) return '';
    if (typeof this.#value !== 'string') throw this.#mismatch(goType);
    return this.#value;
  }

  uint64(): bigint {
    if (this.isNull) return 0n;
    if (!(this.#value instanceof JsonNumber)) throw this.#mismatch('uint64');
    const parsed = parseUint64(this.#value.text);
    if ('problem' in parsed) throw this.#mismatch('uint64', `number ${this.#value.text}`);
    return parsed.value;
  }

  /** Go accepts base64, or an array of numbers. */
  bytes(): Uint8Array {
    if (Array.isArray(this.#value)) return Uint8Array.from(this.items('[]uint8'), (item) => item.#byte());
    const parsed = parseBase64(this.string('[]uint8'));
    if ('problem' in parsed) throw this.error(parsed.problem);
    return parsed.value;
  }

  error(reason: string): ConsulError {
    return new ConsulError(400, `${this.#context}: ${shortened(reason)}`);
  }

  #byte(): number {
    const { number } = this;
    if (number === null || number !== (number & 0xff)) throw this.#mismatch('uint8');
    return number;
  }

  #kind(): string {
    if (this.#value instanceof JsonNumber) return 'number';
    if (Array.isArray(this.#value)) return 'array';
    return typeof this.#value === 'boolean' ? 'bool' : typeof this.#value;
  }

  #mismatch(goType: string, found = this.#kind()): ConsulError {
    return this.error(`json: cannot unmarshal ${found} into Go ${this.#place} of type ${goType}`);
  }
}
