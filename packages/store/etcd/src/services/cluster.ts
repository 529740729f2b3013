import { metadataToken, tokenSizeProblem } from '@skerry/base';
import { knownError, refusal } from '../errors.ts';
import type {
  AlarmRequest,
  AlarmResponse,
  AuthenticateRequest,
  AuthenticateResponse,
  AuthStatusRequest,
  AuthStatusResponse,
  DefragmentRequest,
  DefragmentResponse,
  MemberListRequest,
  MemberListResponse,
  ResponseHeader,
  StatusRequest,
  StatusResponse,
} from '../generated/rpc.ts';
import { etcdVersion } from '../member.ts';
import { revisionProbe } from './range.ts';
import type { AnswerOf, UnaryCall } from './service.ts';

/** Passes a call that reads no key through the node's checks of the caller, and continues with the header. */
function withHeader<Request, Response>(
  call: UnaryCall<Request, Response>,
  consistent: boolean,
  next: (header: ResponseHeader) => void,
): void {
  call.ask(revisionProbe(consistent), (_, { summary }: AnswerOf<'range'>) => {
    if (summary === undefined) throw knownError('timeout');
    next(call.member.header(summary.revision, summary.term));
  });
}

export function memberList(call: UnaryCall<MemberListRequest, MemberListResponse>): void {
  const { member } = call;
  withHeader(call, call.request.linearizable, (header) => {
    const members = member.host.members().map(({ node, isLearner, peerUrl, etcdUrl }) => ({
      id: member.idOf(node),
      name: node,
      peerUrls: peerUrl === '' ? [] : [peerUrl],
      clientUrls: etcdUrl === null ? [] : [etcdUrl],
      isLearner,
    }));
    call.respond({ header, members });
  });
}

export function status(call: UnaryCall<StatusRequest, StatusResponse>): void {
  const { member } = call;
  const { host } = member;
  const respond = async (header: ResponseHeader): Promise<void> => {
    const { fileBytes, bytesUsed } = await host.storage();
    const { term, leader, commitIndex, appliedIndex } = host.raft();
    call.respond({
      header,
      version: etcdVersion.server,
      dbSize: fileBytes,
      dbSizeInUse: bytesUsed,
      leader: leader === null ? 0 : member.idOf(leader),
      raftIndex: commitIndex,
      raftTerm: term,
      raftAppliedIndex: appliedIndex,
      errors: leader === null ? [knownError('noLeader').message] : [],
      isLearner: host.members().some(({ node, isLearner }) => node === host.node && isLearner),
    });
  };
  withHeader(call, false, (header) => void respond(header).catch((error: unknown) => call.end(member.errorFor(error))));
}

export function alarm(call: UnaryCall<AlarmRequest, AlarmResponse>): void {
  if (call.request.action !== 0)
    throw refusal(
      'UNIMPLEMENTED',
      'there are no alarms to raise or clear; a full disk rejects writes until it has space',
    );
  withHeader(call, false, (header) => call.respond({ header }));
}

/** The storage reuses free pages by itself. */
export function defragment(call: UnaryCall<DefragmentRequest, DefragmentResponse>): void {
  withHeader(call, false, (header) => call.respond({ header }));
}

export function authStatus(call: UnaryCall<AuthStatusRequest, AuthStatusResponse>): void {
  withHeader(call, false, (header) => call.respond({ header, enabled: call.member.host.isAccessControlled() }));
}

/** The password is an access token, and the name is ignored. */
export function authenticate(call: UnaryCall<AuthenticateRequest, AuthenticateResponse>): void {
  const { member, request } = call;
  const { host } = member;
  // A node that is starting has not loaded the rules yet.
  const absence = host.unavailable();
  if (absence !== null) throw knownError('stopped', absence);
  if (!host.isAccessControlled()) throw knownError('authenticationOff');
  const sizeProblem = tokenSizeProblem(request.password);
  if (sizeProblem !== null) throw refusal('INVALID_ARGUMENT', sizeProblem);
  // The Go client authenticates before each keep-alive stream, so a refusal or a long delay would cost it its leases.
  call.useCaller(host.callerOf(request.password).whenLimited('serve'));
  call.ask(
    revisionProbe(false),
    (_, answer: AnswerOf<'range' | 'error'>) => {
      if (answer.kind === 'error') throw knownError('authenticationFailed', answer.detail);
      call.respond({ header: member.header(answer.summary?.revision ?? 0), token: metadataToken(request.password) });
    },
    'UNAUTHENTICATED',
  );
}
