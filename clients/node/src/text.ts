/** Turns the bytes of users' files into text: UTF-8, or what a byte order mark names (UTF-8 or UTF-16). */

/** Invalid bytes become U+FFFD. */
export function lenientTextOf(bytes: Buffer): string {
  // Its successor, @exodus/bytes, is an ES module, which Jest cannot load.
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- most programs read no file
  const { decode } = require("whatwg-encoding") as { decode: (bytes: Buffer, encoding: string) => string };
  return decode(bytes, "UTF-8");
}

/** Throws an error that names the first line with invalid bytes. */
export function textOf(bytes: Buffer): string {
  const text = lenientTextOf(bytes);
  const invalid = text.search(/[\uFFFD\p{Surrogate}]/u);
  if (invalid < 0) return text;
  const line = text.slice(0, invalid).split("\n").length;
  throw new Error(`line ${line} is not valid UTF-8, or has the replacement character U+FFFD: save it as UTF-8`);
}
