/** The prefix of the system keys. Clients can use only the delivery records among them. */
export const systemPrefix = '\u0000skerry/';

export function isSystemKey(key: string): boolean {
  return key.startsWith(systemPrefix);
}
