/** Differences between the responses of the emulated etcd versions. */
import { type SupportedVersion, TRAITS, type Version } from '../store/versions.ts';

interface Emulation {
  /** Whether the JSON gateway is grpc-gateway v1. */
  hasFirstGateway: boolean;
  /** Whether a downgrade is only recorded, and changes no version. */
  onlyMarksDowngrade: boolean;
  /** Whether Status, HashKV and Snapshot return the fields added in 3.6, such as the storage version. */
  hasMaintenanceDetails: boolean;
  /** Whether the KV service has the method RangeStream. */
  hasRangeStream: boolean;
  /** Whether any caller may read the auth status. */
  isAuthStatusPublic: boolean;
  /** Whether the text form of a protobuf message ends in a space. */
  hasTrailingSpace: boolean;
}

const EMULATIONS: Record<SupportedVersion, Emulation> = {
  '3.5': {
    hasFirstGateway: true,
    onlyMarksDowngrade: true,
    hasMaintenanceDetails: false,
    hasRangeStream: false,
    isAuthStatusPublic: false,
    hasTrailingSpace: true,
  },
  '3.6': {
    hasFirstGateway: false,
    onlyMarksDowngrade: false,
    hasMaintenanceDetails: true,
    hasRangeStream: false,
    isAuthStatusPublic: false,
    hasTrailingSpace: true,
  },
  '3.7': {
    hasFirstGateway: false,
    onlyMarksDowngrade: false,
    hasMaintenanceDetails: true,
    hasRangeStream: true,
    isAuthStatusPublic: true,
    hasTrailingSpace: false,
  },
};

export function emulationOf(version: Version): Emulation {
  return EMULATIONS[TRAITS[version].supportedAs];
}
