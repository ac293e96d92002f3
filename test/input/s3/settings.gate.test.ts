import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../../src/context.ts';
import { listPrefix } from '../../../src/input/s3/read.ts';
import * as sdk from '../../../src/input/s3/sdk.ts';
import { readSettings } from '../../../src/input/s3/settings.ts';
import { writeFiles } from '../../support/layouts.ts';
import { S3Stub, sendError, setVariables } from '../../support/s3-stub.ts';
import { scratch } from '../../support/scratch.ts';

const list = (): Promise<unknown> => listPrefix('s3://bucket/', plainContext({ networkTimeoutMs: 0 }));

function setConfig(t: TestContext, text: string): void {
  setVariables(t, { AWS_CONFIG_FILE: join(writeFiles(scratch(t), { config: Buffer.from(text) }), 'config') });
}

test('takes the profile from AWS_DEFAULT_PROFILE', async (t) => {
  const stub = await S3Stub.start(t);
  setConfig(t, '[profile p]\nregion = mars-1\naws_access_key_id = id\naws_secret_access_key = secret');
  setVariables(t, {
    AWS_DEFAULT_PROFILE: 'p',
    AWS_ACCESS_KEY_ID: undefined,
    AWS_SECRET_ACCESS_KEY: undefined,
  });
  await list();
  assert.match(stub.requests[0]!.headers.authorization!, /Credential=id\/\d+\/mars-1\//);
});

test('obeys max_attempts instead of waiting for an outage', async (t) => {
  const stub = await S3Stub.start(t);
  setConfig(t, '[default]\nmax_attempts = 2');
  stub.intercept = (_, response) => sendError(response, 503, 'ServiceUnavailable');
  await assert.rejects(list(), { message: /stays unavailable/ });
  assert.equal(stub.requests.length, 2);
});

test('names the bucket in the path of another server, unless the style is virtual', async (t) => {
  await S3Stub.start(t);
  for (const [style, expected] of Object.entries({ auto: true, path: true, virtual: false })) {
    setConfig(t, `[default]\ns3 =\n  addressing_style = ${style}`);
    assert.equal(readSettings(sdk).options.forcePathStyle, expected, style);
  }
});

test('reads the settings that choose an endpoint of AWS', async (t) => {
  await S3Stub.start(t);
  const section = 's3 =\n  use_accelerate_endpoint = true\n  use_dualstack_endpoint = True';
  setConfig(t, `[default]\nignore_configured_endpoint_urls = true\n${section}`);
  const { endpoint, forcePathStyle, useAccelerateEndpoint, useDualstackEndpoint } = readSettings(sdk).options;
  assert.deepEqual(
    [endpoint, forcePathStyle, useAccelerateEndpoint, useDualstackEndpoint],
    [undefined, false, true, true],
  );
});
