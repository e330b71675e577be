/** Whom Node.js trusts to sign certificates, which others than its own modules have to be told. */

import { readFileSync, statSync } from "node:fs";
import { rootCertificates } from "node:tls";

import { SettingsError } from "../errors";
import { lenientTextOf } from "../text";

const LARGEST_FILE = 16 * 2 ** 20;

/** The text of a file with certificates or a key. */
export function readPem(file: string): string {
  const { size } = statSync(file);
  if (size > LARGEST_FILE) throw new SettingsError(`${file} has ${size} bytes, and a certificate or key may have 16 MiB: check the path`);
  return lenientTextOf(readFileSync(file)); // the text between certificates may have any encoding
}

export function authorities(): string[] {
  const file = process.env["NODE_EXTRA_CA_CERTS"];
  return [...rootCertificates, ...(file ? [readPem(file)] : [])];
}
