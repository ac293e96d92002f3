/** Compares a library function with its command. */
import assert from 'node:assert/strict';
import { runCommand } from './command.ts';

/** Asserts that the result, or the list of items, is not empty and equals the JSON that the command prints. */
export async function assertSameJson(
  returned: Promise<unknown> | AsyncIterable<unknown>,
  words: readonly string[],
): Promise<void> {
  const items: unknown[] = [];
  if (!(returned instanceof Promise)) for await (const item of returned) items.push(item);
  const result = returned instanceof Promise ? await returned : items;
  assert.notDeepEqual(result, []);
  assert.deepEqual(result, JSON.parse((await runCommand([...words, '--json'])).stdout));
}
