// The hash tree: BLAKE3 with chunk groups of 256 KiB.

export const GROUP = 256 * 1024
const CHUNK = 1024, BLOCK = 64
const CHUNK_START = 1, CHUNK_END = 2, PARENT = 4, ROOT = 8

const IV = Int32Array.of(
  0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19)

// The order of the message words in each round, which results from repeating the
// permutation.
const schedule = [Array.from({ length: 16 }, (_, i) => i)]
for (let round = 1; round < 7; round++) {
  schedule.push([2, 6, 3, 10, 7, 0, 4, 13, 1, 11, 12, 5, 9, 14, 15, 8].map(i => schedule[round - 1][i]))
}

const v = new Int32Array(16)

function mix (a, b, c, d, x, y) {
  v[a] += v[b] + x; v[d] ^= v[a]; v[d] = v[d] >>> 16 | v[d] << 16
  v[c] += v[d]; v[b] ^= v[c]; v[b] = v[b] >>> 12 | v[b] << 20
  v[a] += v[b] + y; v[d] ^= v[a]; v[d] = v[d] >>> 8 | v[d] << 24
  v[c] += v[d]; v[b] ^= v[c]; v[b] = v[b] >>> 7 | v[b] << 25
}

function compress (value, words, counter, length, flags) {
  v.set(value)
  v.set(IV.subarray(0, 4), 8)
  v[12] = counter; v[13] = counter / 2 ** 32; v[14] = length; v[15] = flags
  for (const w of schedule) {
    mix(0, 4, 8, 12, words[w[0]], words[w[1]])
    mix(1, 5, 9, 13, words[w[2]], words[w[3]])
    mix(2, 6, 10, 14, words[w[4]], words[w[5]])
    mix(3, 7, 11, 15, words[w[6]], words[w[7]])
    mix(0, 5, 10, 15, words[w[8]], words[w[9]])
    mix(1, 6, 11, 12, words[w[10]], words[w[11]])
    mix(2, 7, 8, 13, words[w[12]], words[w[13]])
    mix(3, 4, 9, 14, words[w[14]], words[w[15]])
  }
  const out = new Int32Array(8)
  for (let i = 0; i < 8; i++) out[i] = v[i] ^ v[i + 8]
  return out
}

const block = new Uint8Array(BLOCK)
const blockWords = new Int32Array(block.buffer) // little-endian, like all machines that Node.js supports

function chunkValue (data, counter, root) {
  let value = IV
  for (let at = 0; at === 0 || at < data.length; at += BLOCK) {
    const part = data.subarray(at, at + BLOCK)
    block.fill(0).set(part)
    const last = at + BLOCK >= data.length
    const flags = (at === 0 ? CHUNK_START : 0) | (last ? CHUNK_END | root : 0)
    value = compress(value, blockWords, counter, part.length, flags)
  }
  return value
}

const parent = (left, right, root) => compress(IV, Int32Array.of(...left, ...right), 0, BLOCK, PARENT | root)

// The left subtree has the largest power of two that leaves at least one element for the
// right.
const leftOf = count => 2 ** (Math.ceil(Math.log2(count)) - 1)

function subtree (data, counter, root) {
  if (data.length <= CHUNK) return chunkValue(data, counter, root)
  const left = leftOf(Math.ceil(data.length / CHUNK))
  return parent(subtree(data.subarray(0, left * CHUNK), counter, 0),
    subtree(data.subarray(left * CHUNK), counter + left, 0), root)
}

const toBytes = value => Buffer.from(value.buffer)
const toWords = bytes => new Int32Array(Uint8Array.from(bytes).buffer)

export const groupCount = size => Math.max(1, Math.ceil(size / GROUP))

/** Returns the chaining value of a chunk group. If the content has only one, this is its ID. */
export function groupValue (data, index, count) {
  return toBytes(subtree(data, index * GROUP / CHUNK, count === 1 ? ROOT : 0))
}

/** Merges the chaining values of all chunk groups to the content ID of 32 bytes. */
export function merge (values) {
  const tree = (values, root) => {
    if (values.length === 1) return toWords(values[0])
    const left = leftOf(values.length)
    return parent(tree(values.slice(0, left), 0), tree(values.slice(left), 0), root)
  }
  return toBytes(tree(values, ROOT))
}
