/** The highest 99th percentile of a sync, in milliseconds, at which a disk is fast enough. Source: etcd's FAQ. */
export const P99_MS_MAX = { WAL: 10, database: 25 } as const;
