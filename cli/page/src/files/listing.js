// Listings, which name the files of a directory.
import { utf8ToBytes } from '@noble/hashes/utils.js'
import { downloadBytes } from './data.js'
import { fail } from './errors.js'
import { isID, isName, isSize, isText } from './names.js'

const LISTING_MAX = 32 * 2 ** 20 // about 200,000 files

/**
 * Downloads the listing of a directory, and yields its entries {path, kind, id, size, x, time}.
 * attrs is the ID of the directory's times, which offers have in `attrs`.
 */
export async function * readListing (remote, id, /** @type {CallOptions} */ { attrs, signal } = {}) {
  const times = attrs ? await readTimes(remote, attrs, signal) : new Map()
  for (const entry of parseListing(await downloadBytes(remote, id, LISTING_MAX, { signal }))) {
    yield { ...entry, time: times.get(entry.path) }
  }
}

const bad = what => fail('bad-listing', `the list of the directory's files is invalid: ${what}`)

/** Yields the entries of a listing, which has one canonical form. Any other form is an error. */
export function * parseListing (bytes) {
  const text = decode(bytes)
  const paths = new Set()
  let last = ''
  for (let at = 0, end; at < text.length; at = end + 1) {
    end = text.indexOf('\n', at)
    if (end < 0) throw bad('its last line is incomplete')
    const line = text.slice(at, end)
    const entry = parse(line)
    const { path, kind, id, size, x } = entry
    if (line !== JSON.stringify({ path, kind, id, size, x })) throw bad('it is not in canonical form')
    const complete = kind === 'file' ? isID(id) && isSize(size) && [undefined, true].includes(x) : kind === 'dir' && id === undefined && size === undefined && x === undefined
    if (!complete || !isText(path, 4096) || !path.split('/').every(isName)) throw bad(line.slice(0, 200))
    if (last && !before(last, path)) throw bad('its paths are not sorted')
    for (let i = path.indexOf('/'); i > 0; i = path.indexOf('/', i + 1)) {
      if (paths.has(path.slice(0, i))) throw bad(`${path} lies in a file`)
    }
    paths.add(path)
    last = path
    yield entry
  }
}

function decode (bytes) {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    throw bad('it is not text')
  }
}

function parse (line) {
  try {
    return JSON.parse(line) ?? {}
  } catch {
    throw bad('it is not JSON')
  }
}

// Compares by the bytes of UTF-8, which is the order of code points.
function before (a, b) {
  let i = 0
  while (i < a.length && a[i] === b[i]) i++
  if (i > 0 && /[\ud800-\udbff]/.test(a[i - 1])) i--
  return i === a.length ? b.length > i : a.codePointAt(i) < b.codePointAt(i)
}

// Returns the times of a directory's files, in milliseconds since 1970, by path.
async function readTimes (remote, id, signal) {
  const times = new Map()
  const lines = decode(await downloadBytes(remote, id, LISTING_MAX, { signal })).split('\n')
  for (const line of lines.slice(0, -1)) {
    const { path, mtime } = parse(line)
    if (mtime > 1e16) times.set(path, Math.round(mtime / 1e6)) // smaller values are other times, which a .zip can't have
  }
  return times
}

/** Returns the listing of entries, which may be in any order. */
export function writeListing (entries) {
  const sorted = entries.slice().sort((a, b) => a.path === b.path ? 0 : before(a.path, b.path) ? -1 : 1)
  return utf8ToBytes(sorted.map(({ path, kind, id, size, x }) => JSON.stringify({ path, kind, id, size, x }) + '\n').join(''))
}
