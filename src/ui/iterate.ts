/** Turns an operation that pushes its items into an async iterable. */

/**
 * Starts `produce` at the first `next`. It stays one item ahead of the reader at most: `give` resolves when the reader
 * wants another item, or with false if it has left the loop. Leaving the loop waits until `produce` has closed its files.
 */
export async function* iterate<T>(
  produce: (give: (item: T) => Promise<boolean>) => Promise<unknown>,
): AsyncGenerator<T, void> {
  let offer!: (offered: { item: T; resume: (isWanted: boolean) => void } | undefined) => void;
  let fail!: (error: unknown) => void;
  const nextOffer = (): Promise<Parameters<typeof offer>[0]> =>
    new Promise((resolve, reject) => ([offer, fail] = [resolve, reject]));
  let coming = nextOffer();
  const producing = produce((item) => new Promise((resume) => offer({ item, resume })));
  producing.then(
    () => offer(undefined),
    (error: unknown) => fail(error),
  );
  for (let offered = await coming; offered; offered = await coming) {
    let isWanted = false;
    try {
      yield offered.item;
      isWanted = true;
      coming = nextOffer();
    } finally {
      offered.resume(isWanted);
      if (!isWanted) await producing;
    }
  }
}
