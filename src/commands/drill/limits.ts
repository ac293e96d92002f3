/** The facts that qualify the verdict of a drill. */
export function listDrillLimits({ lossy, alarms }: { lossy: boolean; alarms: readonly string[] }): string[] {
  return [
    ...(lossy ? ['data is lost or uncertain'] : []),
    ...alarms.map((alarm) => `alarm ${alarm} is active`),
  ];
}
