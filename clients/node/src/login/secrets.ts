/** Reads a secret from an environment variable, or from the file that NAME_FILE names. */

import { readFileSync, statSync } from "node:fs";

import { SettingsError } from "../errors";
import { textOf } from "../text";

const LARGEST_FILE = 16 * 2 ** 20;

/** The variable wins over the file. A byte order mark and final line breaks are not part of the secret. */
export function secret(variable: string): string | undefined {
  const [value, file] = [process.env[variable], process.env[`${variable}_FILE`]];
  if (value || !file) return value;
  let text: string;
  try {
    if (statSync(file).size > LARGEST_FILE) throw new Error("it is larger than the limit of 16 MiB");
    text = textOf(readFileSync(file)).replace(/[\r\n]+$/, "");
  } catch (error) {
    throw new SettingsError(`${variable}_FILE is ${file}, which cannot be read: ${(error as Error).message}`);
  }
  if (!text) throw new SettingsError(`${variable}_FILE is ${file}, which is empty`);
  return text;
}
