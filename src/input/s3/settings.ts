/** Reads the `AWS_*` variables and the profile, where the SDK would read them by other rules than the AWS CLI. */
import { ToolError } from '../../errors.ts';
import { readTextFile } from '../../base/fs/small-file.ts';
import { loadProfiles } from './profiles.ts';
import type * as Sdk from './sdk.ts';

const DEFAULT_REGION = 'us-east-1';

export interface S3Settings {
  /** Region to ask first. */
  region: string;
  tls: { ca?: Buffer };
  /** Whether the user has set the number of attempts, which the SDK then applies. */
  hasMaxAttempts: boolean;
  /** Further options of the SDK's client. */
  options: Sdk.S3ClientConfig;
}

export const isRegion = (text: string): boolean => /^[\w-]+$/.test(text);

const isTrue = (text: string | undefined): boolean => text?.toLowerCase() === 'true';

/** Returns the first of these `AWS_*` variables that is not empty. */
const variable = (...names: string[]): string | undefined =>
  names.map((suffix) => process.env[`AWS_${suffix}`]).find(Boolean);

/** Throws `s3.failed` for an invalid setting. */
export function readSettings(sdk: typeof Sdk): S3Settings {
  const sections = loadProfiles(sdk);
  const chosen = variable('PROFILE', 'DEFAULT_PROFILE');
  const name = chosen ?? 'default';
  if (chosen && !sections.has(`profile.${name}`))
    throw new ToolError('s3.failed', `there is no AWS profile "${name}"`, {
      hint: 'set AWS_PROFILE to a profile in ~/.aws/config, or unset it',
    });
  const profile = sections.get(`profile.${name}`) ?? {};
  const setting = (key: string): string | undefined => variable(key.toUpperCase()) ?? profile[key];
  const region = variable('REGION', 'DEFAULT_REGION') ?? profile['region'] ?? DEFAULT_REGION;
  if (!isRegion(region))
    throw new ToolError('s3.failed', 'the region of S3 is not valid', {
      hint: 'set AWS_REGION to a name such as eu-west-1',
    });
  const services = sections.get(`services.${profile['services']}`);
  const ignoreConfiguredEndpointUrls = isTrue(setting('ignore_configured_endpoint_urls'));
  const configured =
    variable('ENDPOINT_URL_S3', 'ENDPOINT_URL') ?? services?.['s3.endpoint_url'] ?? profile['endpoint_url'];
  const endpoint = ignoreConfiguredEndpointUrls ? undefined : configured;
  if (endpoint !== undefined && !(/^https?:\/\//.test(endpoint) && URL.canParse(endpoint)))
    throw new ToolError('s3.failed', 'the endpoint of S3 is not a URL', {
      hint: 'set AWS_ENDPOINT_URL to https://HOST[:PORT]',
    });
  const style = profile['s3.addressing_style'];
  const wantsChecksums = setting('request_checksum_calculation')?.toLowerCase() === 'when_supported';
  const options: Sdk.S3ClientConfig = {
    ...(chosen && { profile: chosen }),
    ...(endpoint === undefined ? variantsOfAws(profile) : { endpoint }),
    ignoreConfiguredEndpointUrls,
    forcePathStyle: style === 'path' || (endpoint !== undefined && style !== 'virtual'),
    // Other servers reject the checksums that the SDK adds by default. Uploads send Content-MD5 instead.
    requestChecksumCalculation: wantsChecksums ? 'WHEN_SUPPORTED' : 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    expectContinueHeader: false,
    ...keysInVariables(),
  };
  return {
    region,
    tls: readCa(setting('ca_bundle')),
    hasMaxAttempts: setting('max_attempts') !== undefined,
    options,
  };
}

/** The SDK does not read the section `s3` of a profile. */
function variantsOfAws(profile: Record<string, string | undefined>): Sdk.S3ClientConfig {
  const dualStack = profile['s3.use_dualstack_endpoint'];
  return {
    useAccelerateEndpoint: isTrue(profile['s3.use_accelerate_endpoint']),
    ...(dualStack !== undefined && { useDualstackEndpoint: isTrue(dualStack) }),
  };
}

/** As in the AWS CLI, the variables come before a profile. The SDK would ignore them. */
function keysInVariables(): Sdk.S3ClientConfig {
  const [accessKeyId, secretAccessKey] = [variable('ACCESS_KEY_ID'), variable('SECRET_ACCESS_KEY')];
  const sessionToken = variable('SESSION_TOKEN');
  if (!accessKeyId || !secretAccessKey) return {};
  return { credentials: { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) } };
}

function readCa(path: string | undefined): { ca?: Buffer } {
  try {
    return path === undefined ? {} : { ca: Buffer.from(readTextFile(path)) };
  } catch (error) {
    throw new ToolError('s3.failed', `the CA bundle: ${(error as Error).message}`);
  }
}
