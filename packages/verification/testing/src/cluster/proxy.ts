/**
 * Returns a view of a client, or of one of its objects, with some members replaced. A test scripts a failure or an order
 * of events in the overrides. All other members are the real ones, and do not see the overrides.
 */
export function proxyOf<T extends object>(real: T, overrides: NoInfer<Partial<T>>): T {
  return new Proxy(real, {
    get: (_, name): unknown => {
      if (Object.hasOwn(overrides, name)) return Reflect.get(overrides, name);
      const member: unknown = Reflect.get(real, name);
      // Methods use private fields, which a proxy does not have.
      return typeof member === 'function' ? member.bind(real) : member;
    },
  });
}
