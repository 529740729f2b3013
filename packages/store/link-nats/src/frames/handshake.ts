import type { RegionId } from '@skerry/base';
import { anyAddress, type LinkRefusal, type RegionCaller } from '@skerry/replica';
import { headers, type Msg, type MsgHdrs } from '@nats-io/transport-node';

/* The headers with which a ping and its response introduce their nodes to each other. */

const introductionHeader = 'Skerry-Introduction';
/** Set on a ping if the target region has been part of the sender's cluster. */
export const establishedHeader = 'Skerry-Established';
/** Set on the empty response that refuses a ping, as `CODE: detail`. */
const refusalHeader = 'Skerry-Refusal';

export function headersWith(introduction: Uint8Array, refusal?: LinkRefusal): MsgHdrs {
  const made = headers();
  made.set(introductionHeader, Buffer.from(introduction).toString('base64'));
  if (refusal !== undefined) made.set(refusalHeader, `${refusal.code}: ${refusal.detail}`);
  return made;
}

export function callerOf(region: RegionId, { headers: found }: Msg): RegionCaller {
  return {
    region,
    introduction: found?.has(introductionHeader) === true ? Buffer.from(found.get(introductionHeader), 'base64') : null,
    address: anyAddress,
    remembersUs: found?.has(establishedHeader) === true,
  };
}

/** Returns null unless the response refuses the ping. */
export function refusalIn({ headers: found }: Msg): { readonly code: string; readonly detail: string } | null {
  const [, code, detail = ''] = /^([A-Z_]{1,40}): (.{0,200})/.exec(found?.get(refusalHeader) ?? '') ?? [];
  return code === undefined ? null : { code, detail };
}
