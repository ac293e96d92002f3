/** Checks that the certificates and keys load, and their dates against the clocks. */
import type { X509Certificate } from 'node:crypto';
import { dirname } from 'node:path';
import { plural } from '../../../bytes/text/humanize.ts';
import { argument, sh } from '../../../bytes/text/shell.ts';
import { formatMinor, knownVersion } from '../../../store/versions.ts';
import { chainTo, isValidAt, type PairFile } from '../../certificates.ts';
import { FLAG_RULES } from '../../settings/known-flags.ts';
import { isSwitchedOn, settingList, settingText } from '../../settings/launch.ts';
import { hasPeers } from '../cluster.ts';
import type { HostFacts } from '../facts.ts';
import { copySourceOf, issueSteps } from '../reissue.ts';
import { type RemedyStep, restartSteps, settingsPlace, step, suffixOf } from '../remedies.ts';
import { type CheckResult, type HostCheck, notChecked } from './check.ts';

const DAY_MS = 24 * 3_600_000;
const WARNING_DAYS = 30;
/** etcd logs a warning above this. */
const SKEW_MS_MAX = 1000;

export const isOfPeers = ({ role }: PairFile): boolean => role === 'peer' || role === 'peer client';

/** Returns whether the members and their gRPC clients work even if the pair is rejected. */
const isIdle = (pair: PairFile, facts: HostFacts): boolean =>
  pair.role === 'operator' || pair.role === 'gateway' || (isOfPeers(pair) && !hasPeers(facts));

const putBackStep = (facts: HostFacts, files: string): RemedyStep =>
  step(
    `Copy ${files} from ${copySourceOf(facts)}. If the path is wrong, correct it in ${settingsPlace(facts.host)} instead.`,
  );

const NO_NEW_CA = 'Do not create a new CA: the peers and the clients trust only the old one.';

/** Returns a sentence for each side that listens with TLS, and has neither a key pair nor `auto-tls`. */
function unsetPairs({ host: { settings } }: HostFacts): string[] {
  const sides = [
    ['listen-client-urls', 'cert-file', 'auto-tls'],
    ['listen-client-urls', 'key-file', 'auto-tls'],
    ['listen-peer-urls', 'peer-cert-file', 'peer-auto-tls'],
    ['listen-peer-urls', 'peer-key-file', 'peer-auto-tls'],
  ] as const;
  return sides.flatMap(([urls, file, automatic]) => {
    const url = settingList(settings, urls).find((one) => one.startsWith('https:'));
    const isSet = settingText(settings, file) !== '' || isSwitchedOn(settings, automatic);
    return url === undefined || isSet ? [] : `it listens on ${url}, but ${file} is not set`;
  });
}

function unusableList({ revocationLists, own, version, isRunning }: HostFacts): CheckResult {
  const known = knownVersion(own.metrics?.release ?? (version ? formatMinor(version) : ''));
  const readsPem = known === undefined || FLAG_RULES[known].readsPemCrl;
  const list = revocationLists.find(({ format }) => format === undefined || (format === 'PEM' && !readsPem));
  if (!list) return undefined;
  const [path, converted] = [argument(list.path), argument(`${list.path}.der`)];
  return {
    summary: 'etcd cannot read a revocation list, so it rejects every certificate',
    proof: [
      list.format
        ? `${list.path} is PEM, and etcd ${known} reads only DER`
        : `${list.path} is neither DER nor PEM`,
    ],
    steps: [
      list.format
        ? step(
            'Convert it. A running etcd loads it by itself',
            sh`openssl crl -in ${path} -outform DER -out ${converted}`,
            sh`cp -b ${converted} ${path}`,
          )
        : step('Write it again from the CA, in the format DER.'),
    ],
    avoid: 'Do not remove the setting: it protects the cluster.',
    // The list does not prevent a start.
    isWarning: !isRunning || (own.health?.isHealthy === true && own.clientFailures?.length === 0),
  };
}

const withPaths = (problem: string, paths: readonly string[]): string =>
  paths.some((path) => problem.includes(path)) ? problem : `${paths.join(' with ')}: ${problem}`;

export const checkTlsFiles: HostCheck = (facts) => {
  if (facts.missingFiles.length > 0) {
    return {
      summary: 'a revocation list or a key for tokens is missing',
      proof: facts.missingFiles.map((path) => `${path} does not exist`),
      steps: [putBackStep(facts, 'it'), ...(facts.isRunning ? [] : restartSteps(facts))],
      avoid: 'Do not remove the setting: it protects the cluster.',
    };
  }
  const unset = unsetPairs(facts);
  if (unset.length > 0) {
    return {
      summary: 'etcd listens with TLS, but has no key pair',
      proof: unset,
      steps: [
        step(`Set the certificate and the key in ${settingsPlace(facts.host)}.`),
        ...restartSteps(facts),
      ],
      avoid: 'Do not change the URLs to http: the traffic holds all secrets of the cluster.',
      isWarning: facts.isRunning,
    };
  }
  const broken = facts.pairs.filter(({ problem }) => problem !== undefined);
  const authorities = facts.pairs.flatMap((pair) => {
    const file = pair.authorities;
    if (!file || file.isHidden || pair.role === 'operator') return [];
    const isEmpty = file.certificates.length === 0 && !isIdle(pair, facts);
    return file.problem !== undefined
      ? file
      : isEmpty
        ? { ...file, problem: 'it has no certificate in PEM format' }
        : [];
  });
  const hidden = facts.pairs.find(({ isHidden }) => isHidden);
  if (broken.length + authorities.length === 0)
    return (
      unusableList(facts) ??
      (hidden && notChecked(`${hidden.path} or its key is not readable; run this as root`))
    );
  const generated = broken.filter(({ isGenerated }) => isGenerated).map(({ path }) => dirname(path));
  const renewal =
    generated.length > 0
      ? [
          step(
            'Move it aside, so that etcd makes a new one',
            ...generated.map((path) => sh`mv ${argument(path)} ${argument(path + suffixOf(facts))}`),
          ),
          ...restartSteps(facts),
        ]
      : undefined;
  const paths = [...new Set(authorities.map(({ path }) => path))];
  // etcd reads a CA file only at its start, and a key pair at each connection.
  const isUnloaded = paths.every((path) => facts.loaded?.changedCaFiles.includes(path) ?? true);
  const servesAll = facts.own.health?.isHealthy === true && facts.own.clientFailures?.length === 0;
  const isUnaffected = facts.isRunning && (isUnloaded || servesAll);
  // Nothing here shows whether the API server has loaded its file in time.
  const isOfApiServer = facts.pairs.some(
    (pair) => pair.role === 'API server' && paths.includes(pair.authorities?.path ?? ''),
  );
  return {
    summary: 'a certificate or a key is missing or unusable',
    proof: [
      ...broken.map(({ problem, path, keyPath }) => withPaths(problem!, [path, keyPath].filter(Boolean))),
      ...authorities.map(({ problem, path }) => withPaths(problem!, [path])),
      ...(isOfApiServer ? ['the API server needs its CA file to reach etcd'] : []),
    ],
    steps:
      paths.length > 0
        ? [putBackStep(facts, paths.join(' and ')), ...(isUnaffected ? [] : restartSteps(facts))]
        : (renewal ?? issueSteps(facts, broken, 'create')),
    avoid: NO_NEW_CA,
    isWarning:
      broken.every(({ role }) => role === 'operator' || (role === 'gateway' && servesAll)) &&
      (paths.length === 0 || isUnaffected) &&
      !isOfApiServer,
  };
};

interface Dated {
  pair: PairFile;
  /** The file that holds the certificate. */
  path: string;
  certificate: X509Certificate;
  isAuthority: boolean;
}

/** Returns each certificate on which a pair depends. An unused one in a CA file does not count. */
function datedCertificates({ pairs, nowMs }: HostFacts): Dated[] {
  return pairs.flatMap((pair) => {
    const { certificates, authorities } = pair;
    const chain = chainTo(certificates, authorities?.certificates ?? [], nowMs) ?? certificates.slice(0, 1);
    return chain.map((certificate, at) => {
      const path = certificates.includes(certificate) ? pair.path : authorities!.path;
      return { pair, path, certificate, isAuthority: at > 0 };
    });
  });
}

const dateText = (date: string): string => `${new Date(date).toISOString().slice(0, 16)}Z`;

const clockText = ({ nowMs }: HostFacts): string => dateText(new Date(nowMs).toISOString());

const nameOf = ({ path, pair, isAuthority, certificate }: Dated): string =>
  isAuthority && path === pair.path
    ? `the CA ${certificate.subject.replaceAll('\n', ', ')} in ${path}`
    : path;

function renewSteps(facts: HostFacts, found: readonly Dated[]): RemedyStep[] {
  const authority = found.find(({ isAuthority }) => isAuthority);
  if (!authority)
    return issueSteps(
      facts,
      found.map(({ pair }) => pair),
      'renew',
    );
  return [
    step(
      authority.path === authority.pair.path
        ? `Replace ${nameOf(authority)} with a renewed one that has the same key and name. Check the other members too.`
        : `Extend the CA in ${authority.path} with its old key and name, copy it to all members, and restart them one at a time.`,
    ),
  ];
}

const CLOCK_STEP = step('Check the time service on each host', sh`timedatectl status`);

function rejectedDatesFault(facts: HostFacts, rejecting: HostFacts['peers']): CheckResult {
  return {
    summary: 'a peer rejects the dates of a certificate that is valid by the clock of this host',
    proof: [
      ...rejecting.map(({ url, failure }) => `${url}: ${failure!.reason}`),
      `the certificates of this host are valid at ${clockText(facts)}`,
    ],
    steps: [
      CLOCK_STEP,
      step('If the clocks agree, run etcdkit doctor on that peer: it may still use an expired CA.'),
    ],
    avoid: 'Do not issue certificates while a clock is wrong: they would get the wrong dates.',
    isCurrent: facts.peers.every(({ failure }) => failure),
  };
}

/** A wrong clock is a cause if it alone makes the certificates invalid. Issuing them again would spoil them. */
export const checkClocks: HostCheck = (facts) => {
  const { peers, nowMs } = facts;
  const skewed = peers.filter(({ skewMs = 0 }) => Math.abs(skewMs) > SKEW_MS_MAX);
  const areValidAt = (timeMs: number): boolean =>
    datedCertificates(facts).every((one) => isIdle(one.pair, facts) || isValidAt(one.certificate, timeMs));
  // A peer that rejects every pair does not send its time.
  const rejecting = peers.filter(
    (one) => one.failure?.isAboutDates && (one.skewMs === undefined || skewed.includes(one)),
  );
  if (rejecting.length > 0 && areValidAt(nowMs)) return rejectedDatesFault(facts, rejecting);
  if (skewed.length === 0) return undefined;
  const areValidForPeers = peers.every(({ skewMs, failure }) =>
    skewMs === undefined ? !failure?.isAboutCertificate : areValidAt(nowMs + skewMs),
  );
  const isCurrent = !areValidAt(nowMs) && areValidForPeers;
  return {
    summary: 'the clocks of the members differ',
    proof: [
      ...skewed.map(
        ({ url, skewMs }) =>
          `the clock at ${url} is at least ${(Math.abs(skewMs!) / 1000).toFixed(1)} s ${skewMs! > 0 ? 'ahead of' : 'behind'} this one`,
      ),
      ...(isCurrent ? [`the certificates are valid by their time, but not at ${clockText(facts)}`] : []),
    ],
    steps: [CLOCK_STEP],
    ...(isCurrent && { isCurrent, avoid: 'Do not issue certificates: they would get the wrong dates.' }),
  };
};

export const checkExpiry: HostCheck = (facts) => {
  const { nowMs } = facts;
  const invalid = datedCertificates(facts).filter(({ certificate }) => !isValidAt(certificate, nowMs));
  if (invalid.length === 0) return undefined;
  const isEarly = ({ certificate }: Dated): boolean => Date.parse(certificate.validFrom) > nowMs;
  const lineOf = (one: Dated): string =>
    isEarly(one)
      ? `${nameOf(one)} is valid only from ${dateText(one.certificate.validFrom)}`
      : `${nameOf(one)} expired at ${dateText(one.certificate.validTo)}`;
  const isClockConfirmed = facts.peers.some(({ skewMs = Infinity }) => Math.abs(skewMs) <= SKEW_MS_MAX);
  const clock = isClockConfirmed ? [] : [step(`Check the clock first: it shows ${clockText(facts)}.`)];
  return {
    summary: invalid.every(isEarly) ? 'a certificate is not yet valid' : 'a certificate has expired',
    proof: [...new Set(invalid.map(lineOf))],
    steps: [...clock, ...renewSteps(facts, invalid)],
    avoid: NO_NEW_CA,
    isWarning: invalid.every(({ pair }) => isIdle(pair, facts)),
  };
};

export const checkComingExpiry: HostCheck = (facts) => {
  const daysLeft = ({ certificate }: Dated): number =>
    (Date.parse(certificate.validTo) - facts.nowMs) / DAY_MS;
  const found = datedCertificates(facts).filter((one) => daysLeft(one) >= 0 && daysLeft(one) < WARNING_DAYS);
  if (found.length === 0) return undefined;
  return {
    summary: `a certificate expires within ${plural(Math.ceil(Math.min(...found.map(daysLeft))), 'day')}`,
    proof: [...new Set(found.map((one) => `${nameOf(one)} expires at ${dateText(one.certificate.validTo)}`))],
    steps: renewSteps({ ...facts, isRunning: true }, found),
  };
};
