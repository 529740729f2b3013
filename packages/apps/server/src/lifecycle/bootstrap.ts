import { handshakeFeatures } from '@skerry/replica';
import type { NotReadyReason } from '@skerry/node';
import { contactsOf, helloOf, type NodeServerParts } from './node-parts.ts';
import { BootstrapCheck, type BootstrapCheckEvents, type Contact } from '../peers/bootstrap-check.ts';
import { cryptoRandom } from '../runtime/random.ts';
import { lostDataDirectory, regionAlreadyExists, waitingForVoters } from './directory-reasons.ts';

export type BootstrapEvents = Pick<BootstrapCheckEvents, 'agreed' | 'lost' | 'unknown'>;

/**
 * Starts the check of an empty data directory, and reports through `reject` why the node is not ready. `lost` is the
 * reason if an earlier start has found the data to be lost, and otherwise null.
 */
export function startBootstrapCheck(
  parts: NodeServerParts,
  events: BootstrapEvents,
  { lost, reject }: { readonly lost: NotReadyReason | null; readonly reject: (notReadyReason: NotReadyReason) => void },
): BootstrapCheck {
  const { config } = parts;
  const contacts = contactsOf(config);
  const isVoter = ({ node }: Contact): boolean => config.bootstrap.includes(node);
  if (lost !== null) reject(lost);
  return new BootstrapCheck({
    ...parts,
    own: helloOf(parts),
    features: handshakeFeatures,
    voters: contacts.filter(isVoter),
    others: contacts.filter((contact) => !isVoter(contact)),
    limits: config.peerLimits,
    random: cryptoRandom(),
    isLost: lost !== null,
    events: {
      agreed: events.agreed,
      lost: (peer) => {
        reject(lostDataDirectory(config, peer));
        events.lost(peer);
      },
      unknown: (peer) => {
        if (!config.autoJoin) reject(regionAlreadyExists(config.node, peer));
        events.unknown(peer);
      },
      waits: (missingVoters) => reject(waitingForVoters(config.node, missingVoters)),
    },
  });
}
