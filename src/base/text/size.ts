/** Parses sizes with a unit. */

const PREFIXES = 'kmgtpe';

/** Returns the bytes of `512B`, `1.5 GB`, `8GiB` or `500Mi`, in any case. Returns undefined without a unit. */
export function parseSize(text: string): number | undefined {
  const [, amount, prefix, binary] =
    /^(\d{1,20}(?:\.\d+)?) ?(?:([kmgtpe])(i)?b?|b)$/.exec(text.toLowerCase()) ?? [];
  if (amount === undefined) return undefined;
  const exponent = prefix === undefined ? 0 : PREFIXES.indexOf(prefix) + 1;
  return Math.round(Number(amount) * (binary ? 1024 : 1000) ** exponent);
}
