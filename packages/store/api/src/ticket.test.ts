import { expect, it } from 'vitest';
import { parseTicket, ticketText, type Ticket } from './ticket.ts';

const ticket: Ticket = { region: 'region-1' as never, partition: 3, client: 'ab'.repeat(16) as never, sequence: 77 };

it('a ticket, which identifies a write of unknown outcome, round-trips through the text REGION:PARTITION:CLIENT:SEQUENCE', () => {
  expect(ticketText(ticket)).toBe(`region-1:3:${'ab'.repeat(16)}:77`);
  expect(parseTicket(ticketText(ticket))).toEqual(ticket);
});

it('parseTicket returns null for text that is not a valid REGION:PARTITION:CLIENT:SEQUENCE', () => {
  const good = ticketText(ticket);
  for (const text of [
    '',
    'region-1',
    `${good}:1`,
    ...['0', '077', '7e1', '+7', ' 7', '0x7', '7.0'].map((number) => good.replace('77', number)),
    ...['03', '', '-3'].map((partition) => good.replace(':3:', `:${partition}:`)),
    good.replace('77', '9'.repeat(16)),
    good.replace('ab', 'AB'),
    good.replace('region-1', '-'),
  ]) {
    expect(parseTicket(text)).toBeNull();
  }
});
