import { describe, test } from 'vitest';
import { getLastLogCheck } from '../../scenarios/faults/get-last-log.ts';
import { httpClients } from '../../scenarios/http/http-clients.ts';
import { httpDescription } from '../../scenarios/http/http-description.ts';
import { loudClient } from '../../scenarios/scale/loud-client.ts';
import { manySockets } from '../../scenarios/scale/many-sockets.ts';
import { overload } from '../../scenarios/scale/overload.ts';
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
