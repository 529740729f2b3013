import { parseRecordKey, recordsUnder, rolloutKeys } from '@skerry/delivery-records';
import type { RolloutClient } from '../rollout/records/store.ts';

type Read = (key: string, options?: object) => Promise<unknown>;

/**
 * Returns a client for one plan, which makes these reads only once: the current rollout of a prefix, which several predictions need, and
 * the listings of other prefixes' apply records and reports, which every target needs. An apply must not use it, because it reads again
 * in order to notice changes.
 */
export function withSharedReads<Db extends RolloutClient>(db: Db): Db {
  const get = shared(db.get.bind(db), (key) => key === rolloutKeys(parseRecordKey(key)?.prefix ?? '').current);
  const list = shared(
    db.list.bind(db),
    (under) => under === recordsUnder('report', '') || under.startsWith(recordsUnder('apply', '')),
  );
  return new Proxy(db, {
    get: (target, name): unknown => {
      if (name === 'get') return get;
      if (name === 'list') return list;
      const member: unknown = Reflect.get(target, name);
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });
}

function shared(read: Read, isShared: (key: string) => boolean): Read {
  const responses = new Map<string, Promise<unknown>>();
  return (key, options) => {
    if (!isShared(key)) return read(key, options);
    const request = key + JSON.stringify(options, ['after', 'limit', 'keysOnly', 'as']);
    const response = responses.get(request) ?? read(key, options);
    responses.set(request, response);
    return response;
  };
}
