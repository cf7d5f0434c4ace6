// Saves a screenshot with a palette, which takes about 40% of the bytes.
//
// The package of `cargo lab` has every picture in both languages, and crates.io accepts at most 10 MB.
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import UPNG from "upng-js";

const COLOURS = 256;

export function savePng(path: string, screenshot: Buffer): void {
  const image = UPNG.decode(new Uint8Array(screenshot).buffer);
  const packed = Buffer.from(UPNG.encode(UPNG.toRGBA8(image), image.width, image.height, COLOURS));
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, packed);
  console.log(`${path}: ${Math.ceil(packed.length / 1000)} kB`);
}
