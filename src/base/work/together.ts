/**
 * Like `Promise.all`, but waits for every job even if one fails, because the others may still use an open file. Throws the
 * error of the first job in the list that has failed.
 */
export async function awaitAll<Jobs extends readonly unknown[] | []>(
  jobs: Jobs,
): Promise<{ -readonly [Index in keyof Jobs]: Awaited<Jobs[Index]> }> {
  for (const outcome of await Promise.allSettled(jobs))
    if (outcome.status === 'rejected') throw outcome.reason;
  return await Promise.all(jobs);
}
