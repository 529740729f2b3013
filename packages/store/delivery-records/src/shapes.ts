/* Tests of the shape of parsed JSON. Objects may have further fields. */

export type Test = (value: unknown) => boolean;
export type Shape<T> = { readonly [Name in keyof T]-?: Test };

export const text: Test = (value) => typeof value === 'string';
export const textOrNull: Test = (value) => value === null || text(value);
export const flag: Test = (value) => typeof value === 'boolean';
export const amount: Test = (value) => typeof value === 'number' && value >= 0;

export function oneOf(...values: readonly unknown[]): Test {
  return (value) => values.includes(value);
}

export function optional(test: Test): Test {
  return (value) => value === undefined || test(value);
}

export function listOf(test: Test): Test {
  return (value) => Array.isArray(value) && value.every(test);
}

export function objectOf<T>(shape: Shape<T>): Test {
  const fields = Object.entries<Test>(shape);
  return (value) =>
    typeof value === 'object' && value !== null && fields.every(([name, test]) => test(Reflect.get(value, name)));
}
