import { encryptionOf } from '@skerry/delivery-records';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  ageSample,
  armoredSample,
  encryptedComment as comment,
  encryptedValue as value,
  sopsDotenvSample as dotenv,
  sopsIniSample as ini,
  sopsJsonSample as json,
  sopsYamlSample as yaml,
} from '../../../../../test/support/encrypted-samples.ts';
import { describeSops, encryptionProblem, recognizeEncrypted } from './index.ts';

type Content = string | Uint8Array;

function problemOf(key: string, content: Content): string | null {
  const problem = encryptionProblem(Buffer.from(content), encryptionOf(key) ?? 'sops', key);
  return problem && `${problem.line ?? '-'}: ${problem.message.replace(/^is not encrypted with \w+: it /, '')}`;
}

const armored = armoredSample();
const crlf = (text: string): string => text.replaceAll('\n', '\r\n');
const stanzas = `-> ssh-rsa tag\n${'A'.repeat(64)}\n\n-> mlkem768x25519 ${'A'.repeat(1_494)}\nAA\n`;
const secret = `x: ${value}\n`;
const conflict = (text: string): string => `<<<<<<< HEAD\n${text}=======\n${text}>>>>>>> other\n`;

const encrypted: [string, string, Content][] = [
  ['binary', 'a.age', ageSample()],
  ['an empty plaintext', 'a.age', ageSample({ payloadBytes: 32 })],
  ['one full chunk', 'a.age', ageSample({ payloadBytes: 16 + 65_552 })],
  ['several kinds of recipients', 'a.age', ageSample({ stanzas })],
  ['1,024 recipients', 'a.age', ageSample({ stanzas: '-> a\n\n'.repeat(1_024) })],
  ['armor', 'a.age', armored],
  ['armor with CRLF and white space around it', 'a.age', crlf(`\n${armored} \n`)],
  ['armor without a last newline', 'a.age', armored.trimEnd()],
  ['empty values', 'a.sops.yml', yaml(`#${comment}\n#\na: ""\nb: null\nc: [[], {}]\nd: ${value} #${comment}\n`)],
  ['several documents', 'a.sops.yaml', `${yaml()}---\n${yaml('')}`],
  ['CRLF and a byte-order mark', 'a.sops.yaml', `\uFEFF${crlf(yaml())}`],
  ['an unencrypted branch', 'a.sops.yaml', yaml(`${secret}a_unencrypted:\n    # one\n    b: [1] # two\n    # three\n`)],
  ['the comment of an empty unencrypted list', 'a.sops.yaml', yaml('a_unencrypted: []\n# one\n')],
  ['a mapping with only a comment', 'a.sops.yaml', yaml(`a:\n    b: {\n        #${comment}\n}\n`)],
  ['a block scalar that looks like a comment', 'a.sops.yaml', yaml(`${secret}a_unencrypted: |\n    # one\n`)],
  ['another suffix', 'a.sops.yaml', yaml(`${secret}a_plain: 1\n`, 'unencrypted_suffix: _plain')],
  ['encrypted_suffix', 'a.sops.yaml', yaml(`${secret}# one\nxa: 1\n`, 'encrypted_suffix: x')],
  ['encrypted_regex', 'a.sops.yaml', yaml(`${secret}# one\nxa: 1\n`, 'encrypted_regex: ^x$')],
  ['unencrypted_regex', 'a.sops.yaml', yaml(`${secret}a:\n  # one\n  b: [1]\n`, 'unencrypted_regex: ^a')],
  ['encrypted_comment_regex', 'a.sops.yaml', yaml(`# enc\n${secret}a: 1\n`, 'encrypted_comment_regex: enc')],
  ['a marker after a value', 'a.sops.yaml', yaml(`x: ${value} # enc\na: 1\n`, 'encrypted_comment_regex: enc')],
  ['a marker after a dash', 'a.sops.yaml', yaml(`l:\n- # enc\n  ${secret}  a: 1\n`, 'encrypted_comment_regex: enc')],
  ['unencrypted_comment_regex', 'a.sops.yaml', yaml(`${secret}e: []\n# dec\na: 1\n`, 'unencrypted_comment_regex: dec')],
  [
    'a document without secrets beside one with secrets',
    'a.sops.yaml',
    ['a: 1\n', secret].map((data) => yaml(data, 'encrypted_regex: x')).join('---\n'),
  ],
  [
    'the section of loose keys',
    'a.sops.ini',
    `${ini(`a = 1\n[s]\nx = ${value}\n`)}unencrypted_regex = \`^DEFAULT$|;\`\n`,
  ],
  ['the empty lists of older releases', 'a.sops.json', json({ a: [null, '', value] }, { kms: null, pgp: [] })],
  ['binary', 'a.sops.pem', json()],
  ['comments and empty values', 'a.sops.env', dotenv(`#${comment}\nA=\nB_unencrypted=1\nC=${value}\n`)],
  ['a plain value that ends with CR', 'a.sops.env', dotenv(`A_unencrypted=1\r\nB=${value}\n`)],
  ['quoted keys', 'a.sops.ini', ini(`; ${comment}\n\`a=b\` = ${value}\n; one\n[s_unencrypted]\nc = """x\ny"""\n`)],
];

test.each(encrypted)('an encrypted file passes: %s, as %s', (_, key, content) => {
  expect(problemOf(key, content)).toBeNull();
});

test.each<[string, string, Content, string]>([
  ['nothing', 'a.age', '', '-: is empty'],
  ['plaintext', 'a.age', 'hunter2', '-: has no age header'],
  ['plaintext after the version', 'a.age', 'age-encryption.org/v1\nhunter2\n', '-: has a damaged'],
  ['no recipient', 'a.age', ageSample({ stanzas: '' }), '-: has a damaged'],
  ['1,025 recipients', 'a.age', ageSample({ stanzas: '-> a\n\n'.repeat(1_025) }), '-: has more than 1024 recipients'],
  ['half a tag', 'a.age', ageSample({ payloadBytes: 31 }), '-: is truncated'],
  ['an empty last chunk', 'a.age', ageSample({ payloadBytes: 32 + 65_552 }), '-: is truncated'],
  ['converted line endings', 'a.age', crlf(ageSample().toString()), '-: was damaged by a conversion'],
  [
    'the redirection of PowerShell',
    'a.age',
    Buffer.from(`\uFEFF${armored}`, 'utf16le'),
    '-: has no age header, and is not UTF-8',
  ],
  ['text before the armor', 'a.age', `\nhunter2\n${armored}`, '2: has text before'],
  ['text after the armor', 'a.age', `${armored}hunter2`, '8: has text after'],
  ['text inside the armor', 'a.age', armored.replace('-----END', 'hunter22\n$&'), '6: has damaged armor'],
  ['half of the armor', 'a.age', armored.slice(0, 100), '-: lacks the last line'],
  ['armor around plaintext', 'a.age', armoredSample(Buffer.from('hunter2')), '-: has a damaged'],
  ['converted line endings', 'a.sops.env', crlf(dotenv()), '-: was damaged by a conversion'],
  ['a line of blanks', 'a.sops.env', ` \n${dotenv()}`, '1: is not a valid dotenv file'],
  ['a byte-order mark', 'a.sops.json', `\uFEFF${json()}`, '-: starts with a byte-order mark'],
  ['a byte-order mark', 'a.sops.pem', `\uFEFF${json()}`, '-: starts with a byte-order mark'],
  ['a decrypted file', 'a.sops.yaml', 'hunter2: hunter2', '-: has no SOPS metadata'],
  ['only a comment', 'a.sops.yaml', '# hunter2', '-: has no SOPS metadata'],
  ['a password', 'a.sops.yaml', 'hunter2', '1: is not a YAML mapping'],
  ['broken YAML', 'a.sops.yaml', 'a: |hunter2', '1: is not valid YAML'],
  ['a forged MAC', 'a.sops.yaml', 'sops:\n  mac: ENC[hunter2]', '1: has no MAC'],
  ['no recipient', 'a.sops.json', json({}, { age: [] }), '2: has no recipient'],
  ['an added field', 'a.sops.yaml', `${yaml()}hunter2: 1`, '9: has a plain value'],
  ['a field added to the metadata', 'a.sops.yaml', `${yaml()}    a: [hunter2]`, '9: has a plain value'],
  ['an added document', 'a.sops.yaml', `${yaml()}---\na: hunter2`, '-: has no SOPS metadata'],
  ['a duplicate key', 'a.sops.yaml', `password: hunter2\n${yaml()}`, '1: has a plain value'],
  ['text after a value', 'a.sops.yaml', yaml(`a: ${value} hunter2\n`), '1: has a plain value'],
  ['a comment after a value', 'a.sops.yaml', yaml(`a: ${value} # hunter2\n`), '1: has a plain comment'],
  [
    'a comment after a plain branch',
    'a.sops.yaml',
    yaml('a_unencrypted:\n  b: 1\n# hunter2\n'),
    '3: has a plain comment',
  ],
  ['a comment in an empty mapping', 'a.sops.yaml', yaml('a: {\n  # hunter2\n}\n'), '2: has a plain comment'],
  ['a nested "sops" key', 'a.sops.yaml', yaml('a: { sops: { mac: hunter2 } }\n'), '1: has a plain value'],
  [
    'the default suffix under another',
    'a.sops.yaml',
    yaml('a_unencrypted: 1\n', 'unencrypted_suffix: _x'),
    '1: has a plain',
  ],
  ...(
    [
      ['encrypted_suffix: x', 'ax: [{ b: hunter2 }]'],
      ['encrypted_regex: (?i)^(data|x)$', 'Data: { password: hunter2 }'],
      ['unencrypted_regex: ^kind$', 'password: hunter2'],
      ['encrypted_comment_regex: enc', 'password: hunter2 # enc'],
      ['unencrypted_comment_regex: dec', 'password: hunter2'],
    ] as const
  ).map(([rule, line]): [string, string, Content, string] => [
    `a value that ${rule} selects`,
    'a.sops.yaml',
    yaml(`${secret}${line}\n`, rule),
    `2: has a plain value that its ${rule.split(':')[0]} ${rule.startsWith('encrypted') ? 'selects' : 'does not exempt'}`,
  ]),
  [
    'a selected comment',
    'a.sops.yaml',
    yaml(`x:\n  a: ${value}\n  # hunter2\n`, 'encrypted_regex: x'),
    '3: has a plain comment',
  ],
  [
    'a rule that selects nothing',
    'a.sops.yaml',
    yaml('a: hunter2\n', 'encrypted_regex: x'),
    '-: has only plain values',
  ],
  ['only unencrypted keys', 'a.sops.env', dotenv('A_unencrypted=hunter2\n'), '-: has only plain values'],
  ['a key appended under a rule', 'a.sops.ini', `${ini()}encrypted_regex = db\na = hunter2`, '10: has a plain value'],
  ['a merge conflict', 'a.sops.yaml', conflict(yaml()), '1: is not valid YAML'],
  ['a merge conflict', 'a.sops.env', conflict(dotenv()), '1: is not a valid dotenv file'],
  ['both sides of a conflict', 'a.sops.env', dotenv().repeat(2), '8: has a duplicate key in its metadata'],
  ['a duplicate key', 'a.sops.json', json().replace('{', '{"data":"hunter2",'), '1: has a plain value'],
  ['a boolean', 'a.sops.json', json({ a: false }), '2: has a plain value'],
  ['a decrypted file', 'a.sops.pem', '{hunter2', '1: is not valid JSON'],
  ['deep nesting', 'a.sops.json', `{"a":${'['.repeat(9_999)}${']'.repeat(9_999)}}`, '1: is nested more than'],
  ['an added variable', 'a.sops.env', `${dotenv()}sops_password=hunter2`, '5: has a plain value'],
  ['a password', 'a.sops.env', `${dotenv()}hunter2`, '5: is not a valid dotenv file'],
  ['an appended key', 'a.sops.ini', `${ini()}password = hunter2`, '9: has a plain value'],
  ['a comment after a plain section', 'a.sops.ini', ini('[a_unencrypted]\n; hunter2\n[b]\n'), '2: has a plain comment'],
])('a file is refused without quoting its content: %s, as %s', (_, key, content, expected) => {
  const problem = problemOf(key, content);
  expect(problem?.slice(0, expected.length)).toBe(expected);
  expect(problem).not.toContain('hunter2');
  expect(describeSops(Buffer.from(content), key)).toBeNull();
});

test('a SOPS file is described by its fields, and by the recipients of all its key groups', () => {
  const groups = [
    { pgp: [{ fp: 'F00D', enc: 'k' }], kms: [{ arn: 'arn:key', context: { enc: 'x' }, enc: 'k' }] },
    { gcp_kms: [{ resource_id: 'projects/p', enc: 'k' }], age: [{ recipient: 'age1one', enc: 'k' }] },
    { azure_kv: [{ vault_url: 'https://azure', name: 'n', version: '1', enc: 'k' }] },
    { hc_vault: [{ vault_address: 'https://vault', engine_path: 'sops', key_name: 'n', enc: 'k' }] },
  ];
  const file = json({ db: { hosts: [comment, value], port: '' } }, { key_groups: groups, shamir_threshold: 2 });
  expect(describeSops(Buffer.from(file), 'a.sops.json')).toEqual({
    fields: ['db.hosts[0]', 'db.port'],
    recipients: ['age1one', 'F00D', 'arn:key', 'projects/p', 'https://azure/n/1', 'https://vault/sops/n'],
  });
  expect(describeSops(Buffer.from(ini()), 'a.sops.ini')).toEqual({ fields: ['db.password'], recipients: ['age1one'] });
});

test.each([
  ['is invalid in Go', '(?=x)', 'a', 'encrypted_regex'],
  ['expands to a billion states', '((a{1000}){1000}){1000}', 'a', 'encrypted_regex'],
  ['needs too many steps', '(a?){1000}b', 'a'.repeat(100_000), 'encrypted_regex'],
  ['would backtrack in JavaScript', '^(a+)+$', `${'a'.repeat(1_000)}b`, undefined],
])('a rule that %s is evaluated within its budget, or named as unchecked', (_, pattern, key, uncheckedRule) => {
  const file = json({ x: value, [key]: 'plain' }, { encrypted_regex: pattern });
  expect(describeSops(Buffer.from(file), 'a.sops.json')).toEqual(expect.objectContaining({ recipients: ['age1one'] }));
  expect(describeSops(Buffer.from(file), 'a.sops.json')?.uncheckedRule).toBe(uncheckedRule);
});

test('an encrypted file is recognized under any name, and a page that quotes one is not', () => {
  const files = {
    'a.enc.yaml': yaml(),
    'a.yaml.enc': yaml(),
    '.env.prod': dotenv(),
    'a.cfg': ini(),
    'a.pem': json(),
    key: armored,
  };
  const kindOf = (key: string, text: string): string | undefined => {
    const found = recognizeEncrypted(Buffer.from(text), key);
    return found?.type ?? found?.format;
  };
  expect(
    Object.entries(files)
      .map(([key, text]) => kindOf(key, text))
      .join(),
  ).toBe('yaml,yaml,dotenv,ini,binary,age');
  expect(kindOf('README.md', `A file looks like this:\n\n${yaml()}${armored}`)).toBeUndefined();
});

test('a SOPS file under another name is refused if an edit has broken its syntax, and a file that embeds one is not', () => {
  const problemIn = (text: string): unknown => recognizeEncrypted(Buffer.from(text), 'a.enc.yaml')?.problem;
  expect(problemIn(yaml(`data:\n\tpassword: hunter2\n${secret}`))).toMatchObject({ plaintext: 'rule' });
  expect(problemIn(`file: |\n${yaml().replaceAll(/^(?=.)/gm, '  ')}`)).toBeUndefined();
});

test('a long key is not copied into the path of each field below it', () => {
  const file = json({ ['k'.repeat(50_000)]: Array.from({ length: 1_000 }, () => '') });
  expect(describeSops(Buffer.from(file), 'a.sops.json')?.fields.join('').length).toBeLessThan(file.length);
});

describe('fuzzing:', () => {
  const pieces = [
    'hunter2',
    '\n',
    '\r',
    ' ',
    '#',
    ';',
    ':',
    '=',
    '"""',
    '"',
    '`',
    '[',
    '{',
    '- ',
    '? ',
    '&',
    '*',
    '!',
    '|',
    '---',
    '\\',
    '\0',
  ];
  const edit = fc.record({
    at: fc.nat(),
    removed: fc.nat(8),
    added: fc.array(fc.constantFrom(...pieces), { maxLength: 4 }),
  });

  test('no edit of an encrypted file causes an exception, or a message that quotes the content', () => {
    const samples = fc.constantFrom(...encrypted.filter(([, , content]) => content.length < 2_000));
    fc.assert(
      fc.property(samples, fc.array(edit, { minLength: 1, maxLength: 3 }), ([, key, content], edits) => {
        let text = Buffer.from(content).toString('latin1');
        for (const { at, removed, added } of edits)
          text = text.slice(0, at % text.length) + added.join('') + text.slice((at % text.length) + removed);
        expect(problemOf(key, Buffer.from(text, 'latin1')) ?? '').not.toContain('hunter2');
      }),
      { numRuns: 1_000 },
    );
  });

  test.each([
    ['a.age', armored, ['hunter2', 'hunter22', '# hunter2']],
    ['a.sops.yaml', yaml(`a:\n    b: ${value}\n`), ['x: hunter2', '    x: hunter2', '# hunter2', '        # hunter2']],
    ['a.sops.env', dotenv(), ['X=hunter2', '#hunter2', 'hunter2']],
    ['a.sops.ini', ini().replace('"""a\nb\n"""', 'key'), ['x = hunter2', '; hunter2', 'hunter2']],
  ])('a plain line is refused wherever it is inserted into %s', (key, text, additions) => {
    const lines = text.split('\n');
    const edited = additions.flatMap((added) => lines.map((_, at) => lines.toSpliced(at, 0, added).join('\n')));
    expect(edited.filter((each) => problemOf(key, each) === null)).toEqual([]);
  });
});
