// A ZIP archive without compression, of fewer than 65,535 members and less than 4 GiB.
const CRC_TABLE = Uint32Array.from({ length: 256 }, (_, n) => {
  for (let bit = 0; bit < 8; bit++) n = n & 1 ? 0xedb88320 ^ (n >>> 1) : n >>> 1;
  return n;
});
const VERSION = 20;
const MADE_ON_UNIX = 0x300; // otherwise unzip takes the names for a DOS code page
const UTF8_NAMES = 0x800;

function crc32(data) {
  let crc = -1;
  for (let i = 0; i < data.length; i++) crc = CRC_TABLE[(crc ^ data[i]) & 255] ^ (crc >>> 8);
  return ~crc;
}

const u16 = (...values) => values.flatMap(n => [n & 255, (n >>> 8) & 255]);
const u32 = (...values) => values.flatMap(n => u16(n, n >>> 16));
const dosTime = date => u16(
  (date.getHours() << 11) | (date.getMinutes() << 5) | (date.getSeconds() >> 1),
  (Math.max(date.getFullYear() - 1980, 0) << 9) | ((date.getMonth() + 1) << 5) | date.getDate());

export class Zip {
  #members = [];
  #directory = [];
  #offset = 0;

  // data: a Uint8Array. A path that ends in "/" is a directory.
  add(path, data, modified) {
    const name = new TextEncoder().encode(path);
    const mode = path.endsWith('/') ? 0o40755 : 0o100644;
    const header = [u16(VERSION, UTF8_NAMES, 0), dosTime(modified), u32(crc32(data), data.length, data.length), u16(name.length, 0)].flat();
    const member = new Blob([Uint8Array.from([u32(0x04034b50), header].flat()), name, data]);
    this.#directory.push(Uint8Array.from([u32(0x02014b50), u16(MADE_ON_UNIX | VERSION), header, u16(0, 0, 0, 0, mode), u32(this.#offset)].flat()), name);
    this.#members.push(member);
    this.#offset += member.size;
  }

  finish() {
    const [directory, count] = [new Blob(this.#directory), this.#members.length];
    const end = [u32(0x06054b50), u16(0, 0, count, count), u32(directory.size, this.#offset), u16(0)].flat();
    return new Blob([...this.#members, directory, Uint8Array.from(end)], { type: 'application/zip' });
  }
}
