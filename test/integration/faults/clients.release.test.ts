import { describe, test } from 'vitest';
import { getLastLogCheck } from '../../faults/get-last-log.ts';
import { httpClients } from '../../faults/http-clients.ts';
import { httpDescription } from '../../faults/http-description.ts';
import { loudClient } from '../../faults/loud-client.ts';
import { manySockets } from '../../faults/many-sockets.ts';
import { overload } from '../../faults/overload.ts';
import { runCheck } from './run-check.ts';

describe('a region with many clients', () => {
  test('returns each record of a log to one of 64 callers, of which some are killed', (context) =>
    runCheck(context, getLastLogCheck, 4));
  test('keeps serving with 2,000 idle sockets', (context) => runCheck(context, manySockets, 2_000));
  test('keeps serving a light client while another client floods it', (context) =>
    runCheck(context, loudClient, 1_000));
  test('keeps serving under overload', (context) => runCheck(context, overload, 1));
  test('works with common HTTP clients', (context) => runCheck(context, httpClients, 1));
  test('behaves as its OpenAPI description says', (context) => runCheck(context, httpDescription, 5));
});
