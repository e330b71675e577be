/** Reads a secret from an environment variable, or from the file that NAME_FILE names. */

import { readFileSync, statSync } from "node:fs";

import { SettingsError } from "../errors";

const LARGEST_FILE = 16 * 2 ** 20;

/** The variable wins over the file. A byte order mark and final line breaks are not part of the secret. */
export function secret(variable: string): string | undefined {
  const [value, file] = [process.env[variable], process.env[`${variable}_FILE`]];
  if (value || !file) return value;
  let text: string;
  try {
    if (statSync(file).size > LARGEST_FILE) throw new Error("it is larger than the limit of 16 MiB");
    text = decoded(readFileSync(file)).replace(/[\r\n]+$/, "");
  } catch (error) {
    throw new SettingsError(`${variable}_FILE is ${file}, which cannot be read: ${(error as Error).message}`);
  }
  if (!text) throw new SettingsError(`${variable}_FILE is ${file}, which is empty`);
  return text;
}

function decoded(bytes: Buffer): string {
  const mark = bytes.toString("hex", 0, 2);
  const encoding = mark === "fffe" || mark === "feff" ? "utf-16le" : "utf-8";
  return new TextDecoder(encoding, { fatal: true }).decode(mark === "feff" ? bytes.swap16() : bytes);
}
