import assert from 'node:assert/strict';
import { test } from 'node:test';
import { proxyFor } from '../../../src/input/s3/proxy.ts';
import * as sdk from '../../../src/input/s3/sdk.ts';
import { setVariables } from '../../support/s3-stub.ts';

test('reads NO_PROXY as the AWS CLI does', (t) => {
  const isDirect = {
    'corp.example': true,
    '.corp.example': true,
    'other, CORP.example': true,
    's3.corp.example': true,
    '.s3.corp.example': true,
    'corp.example:9000': true,
    '*': true,
    'corp.example:9001': false,
    'orp.example': false,
    'a.s3.corp.example': false,
    corp: false,
    ',': false,
  };
  for (const [no_proxy, expected] of Object.entries(isDirect)) {
    setVariables(t, { https_proxy: 'http://127.0.0.1:1', no_proxy });
    assert.equal(proxyFor(sdk, 'https://s3.corp.example:9000') === '', expected, no_proxy);
  }
});
