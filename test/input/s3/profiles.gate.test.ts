import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../../src/context.ts';
import { listPrefix } from '../../../src/input/s3/read.ts';
import { writeFiles } from '../../support/layouts.ts';
import { S3Stub, setVariables } from '../../support/s3-stub.ts';
import { scratch } from '../../support/scratch.ts';

interface Files {
  config?: string;
  credentials?: string;
  profile?: string;
}

const KEYS = 'aws_access_key_id = id\naws_secret_access_key = secret\n';
const REGION = 'region = mars-1\n';
const PROCESS = `echo '{"Version":1,"AccessKeyId":"id",\n  "SecretAccessKey":"secret"}'`;

/** Returns the headers of a request whose keys come from these files. */
async function requestWith(t: TestContext, files: Files): Promise<S3Stub['requests'][number]['headers']> {
  const { config = '', credentials = '', profile } = files;
  const stub = await S3Stub.start(t);
  const home = writeFiles(scratch(t), { config: Buffer.from(config), credentials: Buffer.from(credentials) });
  setVariables(t, {
    HOME: home,
    AWS_CONFIG_FILE: '~/config',
    AWS_SHARED_CREDENTIALS_FILE: join('${HOME}', 'credentials'),
    AWS_PROFILE: profile,
    AWS_ACCESS_KEY_ID: undefined,
    AWS_SECRET_ACCESS_KEY: undefined,
    AWS_EC2_METADATA_DISABLED: 'true',
  });
  await listPrefix('s3://bucket/', plainContext({ networkTimeoutMs: 0 }));
  return stub.requests[0]!.headers;
}

const ACCEPTED: Record<string, Files> = {
  'names in upper case': {
    config: '[default]\nRegion = mars-1',
    credentials: '[default]\nAWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=secret',
  },
  colons: { config: `[default]\n${REGION}${KEYS}`.replaceAll(' =', ':') },
  'a byte-order mark and CRLF': { config: `\uFEFF[default]\n${REGION}${KEYS}`.replaceAll('\n', '\r\n') },
  'indented settings': { config: `[default]\n${REGION}${KEYS}`.replaceAll('\n', '\n  ') },
  comments: { config: `# a\n[default] ; b\n; c\nregion = mars-1 # d\n${KEYS}` },
  'inherited settings': { credentials: `[p]\n${REGION}[DEFAULT]\nregion = moon-1\n${KEYS}`, profile: 'p' },
  'a profile with a space': {
    config: `[profile "a b"]\n${REGION}`,
    credentials: `[a b]\n${KEYS}`,
    profile: 'a b',
  },
  'credentials before config': {
    config: `[profile default]\n${REGION}aws_access_key_id = other`,
    credentials: `[default]\n${KEYS}`,
  },
  'a continued command': { config: `[default]\n${REGION}CREDENTIAL_PROCESS = ${PROCESS}` },
};

for (const [name, files] of Object.entries(ACCEPTED))
  test(`reads ${name}`, async (t) => {
    assert.match((await requestWith(t, files)).authorization!, /Credential=id\/\d+\/mars-1\//);
  });

test('sends a token under its older name, and splits at the first separator', async (t) => {
  const headers = await requestWith(t, { credentials: `[default]\n${KEYS}AWS_SECURITY_TOKEN: a:b==` });
  assert.equal(headers['x-amz-security-token'], 'a:b==');
});

for (const [credentials, problem] of [
  [KEYS, 'line 1 comes before the first [section]'],
  [`[default]\n${KEYS}AWS_ACCESS_KEY_ID = other`, 'line 4 repeats a name of its section'],
  [`[default]\n${KEYS}[default]`, 'line 4 repeats a section'],
  ['[default]\nsecret', 'line 2 is not NAME = VALUE'],
  ['[default]\ns3 =\n  secret', 'line 2 has a nested line without ='],
] as const)
  test(`rejects a file whose ${problem}`, async (t) => {
    await assert.rejects(requestWith(t, { credentials }), ({ message }: Error) =>
      message.endsWith(`/credentials: ${problem}`),
    );
  });
