// Formats: strict JSON, signed messages, names, manifests and listings.
import { createHash, createPrivateKey, createPublicKey, sign, verify } from 'node:crypto'
import { base58btc } from 'multiformats/bases/base58'

export const sha256 = (...parts) => parts.reduce((h, part) => h.update(part), createHash('sha256')).digest()

// Full case folding of one character, which JavaScript lacks. Converting to capitals and
// back has the same result, except for the dotless i and for Cherokee, which folds to
// capitals.
function fold (c) {
  if (c === 'ı') return c
  return /\p{Script=Cherokee}/u.test(c) ? c.toUpperCase() : c.toLowerCase().toUpperCase().toLowerCase()
}

// Simple case folding, which does not change the number of characters.
const foldKey = key => Array.from(key, c => fold(c).length === c.length ? fold(c) : c).join('')

/**
 * Parses strict JSON and checks its shape. A shape is an object of shapes by key, an array with the
 * shape of all elements, or a function that returns whether a value is valid. Missing values are
 * undefined, and unknown keys are left out. Integers beyond 2^53 become BigInts.
 */
export function readJSON (bytes, shape) {
  const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  JSON.parse(text) // checks the general syntax
  const tokens = text.match(/"(?:[^"\\]+|\\.)*"|[[\]{}]|[^\s"[\]{},:]+/g)
  let at = 0
  const next = depth => {
    const token = tokens[at++]
    if ((token === '[' || token === '{') && depth === 16) throw new Error('JSON: too deep')
    if (token === '[') {
      const list = []
      while (tokens[at] !== ']') list.push(next(depth + 1))
      at++
      return list
    }
    if (token === '{') {
      const object = Object.create(null)
      const seen = new Set()
      while (tokens[at] !== '}') {
        const key = next(depth)
        if (seen.has(foldKey(key))) throw new Error(`JSON: two keys ${JSON.stringify(key)}`)
        seen.add(foldKey(key))
        object[key] = next(depth + 1)
      }
      at++
      return object
    }
    const value = JSON.parse(token)
    if (typeof value === 'string' && !value.isWellFormed()) throw new Error('JSON: half a surrogate pair')
    if (typeof value !== 'number' || Number.isSafeInteger(value) && /^-?\d+$/.test(token)) return value
    return /^-?\d+$/.test(token) ? BigInt(token) : NaN // no known field has a fraction
  }
  return fit(next(0), shape)
}

function fit (value, shape, key = 'value') {
  if (value === null) value = undefined
  if (typeof shape === 'function') {
    if (!shape(value)) throw new Error(`JSON: wrong or missing ${key}`)
    return value
  }
  if (value === undefined) return value
  if (typeof value !== 'object' || Array.isArray(value) !== Array.isArray(shape)) throw new Error(`JSON: wrong ${key}`)
  if (Array.isArray(shape)) return value.map(element => fit(element, shape[0], key))
  for (const key of Object.keys(value)) {
    if (!Object.hasOwn(shape, key) && Object.hasOwn(shape, foldKey(key))) throw new Error(`JSON: ${key} in another case`)
  }
  return Object.fromEntries(Object.keys(shape).map(key => [key, fit(value[key], shape[key], key)]))
}

// Shapes of single values.
export const integer = (min = -(2n ** 63n), max = 2n ** 63n - 1n) =>
  v => (typeof v === 'bigint' || Number.isInteger(v)) && v >= min && v <= max
export const text = (max = Infinity) => v => typeof v === 'string' && Buffer.byteLength(v) <= max
export const flag = v => typeof v === 'boolean'
export const optional = shape => v => v === undefined || shape(v)
export const oneOf = (...values) => v => values.includes(v)
export const isTime = v => typeof v === 'string' && !isNaN(Date.parse(v)) &&
  new Date(v).toISOString().replace('.000Z', 'Z') === v
export const isID = v => /^b3:[0-9a-f]{64}$/.test(v) && !/^b3:0*$/.test(v)
export const isSize = integer(0, 2 ** 50)

// Identities. A peer ID consists of this prefix and the 32 bytes of the public key.
const peerPrefix = Buffer.from('002408011220', 'hex')
export const peerBytes = id => base58btc.baseDecode(id)
export const peerOf = publicKey => base58btc.baseEncode(Buffer.concat([peerPrefix, publicKey]))
const publicKeyOf = id => Buffer.from(peerBytes(id).subarray(peerPrefix.length))
export function isPeer (v) {
  try {
    return peerOf(publicKeyOf(v)) === v && publicKeyOf(v).length === 32
  } catch {
    return false
  }
}

/** Returns the identity for a seed of 32 bytes: its peer ID, and a function that signs messages. */
export function identity (seed) {
  const key = createPrivateKey({ key: Buffer.concat([Buffer.from('302e020100300506032b657004220420', 'hex'), seed]), format: 'der', type: 'pkcs8' })
  const id = peerOf(Buffer.from(createPublicKey(key).export({ format: 'jwk' }).x, 'base64url'))
  return {
    id,
    seal: (kind, message) => { // creates an envelope
      const content = Buffer.from(JSON.stringify(message))
      return { sender: id, content: content.toString('base64'), signature: sign(null, signed(kind, content), key).toString('base64') }
    }
  }
}

const signed = (kind, content) => Buffer.concat([Buffer.from(`p2pshare/envelope/1\0${kind}\0`), content])
const isBase64 = v => typeof v === 'string' && Buffer.from(v, 'base64').toString('base64') === v
export const envelope = { sender: isPeer, content: isBase64, signature: isBase64 }

/** Returns the content of an envelope, after checking its signature. */
export function open (kind, { sender, content, signature }) {
  const bytes = Buffer.from(content, 'base64')
  const key = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x: publicKeyOf(sender).toString('base64url') }, format: 'jwk' })
  if (!verify(null, signed(kind, bytes), key, Buffer.from(signature, 'base64'))) throw new Error(`not signed by ${sender}`)
  return bytes
}

export function isName (v) {
  return text(255)(v) && v === v.normalize('NFC') && v !== '.' && v !== '..' &&
    !/[/\\\p{Cc}\p{Bidi_Control}\u2028\u2029\p{Co}]/u.test(v) && /\P{Default_Ignorable_Code_Point}/u.test(v)
}

/** Returns the lookup form of a name, which is equal for names that people can't distinguish. */
export function lookupForm (name) {
  for (let form = name; ; name = form) {
    form = form.normalize('NFKD').replaceAll('\u0345', 'ι').normalize('NFKC')
    form = Array.from(form, fold).join('').replace(/\p{Default_Ignorable_Code_Point}/gu, '')
    if (form === name) return form
  }
}

/** Returns the key of a name, in hexadecimal. */
export const nameKey = name => '1220' + sha256('p2pshare/name/1\0', lookupForm(name)).toString('hex')

/** The audience of a share. An empty scope means everybody. */
export const scope = { lan_only: optional(flag), unlisted: optional(flag), to: optional(isPeer) }

const isMirror = v => text(2048)(v) && URL.canParse(v) && /^https?:\/\/[^#]*$/i.test(v) && !new URL(v).username
const manifest = {
  v: oneOf(1),
  name: isName,
  id: isID,
  kind: oneOf('file', 'dir'),
  size: isSize,
  publisher: isPeer,
  seq: integer(1),
  issued: isTime,
  expires: isTime,
  media: optional(text(255)),
  attrs: optional(isID),
  note: optional(text(1024)),
  mirrors: [isMirror],
  scope
}
const day = 24 * 3600 * 1000

/** Reads the manifest in an envelope. Returns undefined if it is from a later version or not valid now. */
export function readManifest (signed, now = Date.now()) {
  const content = open('manifest', signed)
  if (readJSON(content, { v: integer(1) }).v > 1) return undefined
  const m = readJSON(content, manifest)
  const [issued, expires] = [Date.parse(m.issued), Date.parse(m.expires)]
  if (m.publisher !== signed.sender) throw new Error('a manifest by another publisher')
  if (issued > expires || m.attrs && m.kind !== 'dir' || m.mirrors && (m.kind !== 'file' || m.mirrors.length > 4)) {
    throw new Error('a manifest that contradicts itself')
  }
  return now < issued - day || now > expires + day || m.seq > now + day ? undefined : m
}

const entry = { path: text(4096), kind: oneOf('file', 'dir'), id: optional(isID), size: optional(isSize), x: optional(oneOf(true)) }

/** Parses the listing of a directory. */
export function readListing (bytes) {
  const lines = bytes.toString().split('\n').slice(0, -1)
  const entries = lines.map(line => readJSON(Buffer.from(line), entry))
  const paths = new Set(entries.map(e => e.path))
  for (const { path, kind, id, size, x } of entries) {
    const names = path.split('/')
    const inside = names.some((_, i) => i > 0 && paths.has(names.slice(0, i).join('/')))
    const whole = kind === 'file' ? id && size !== undefined : !id && size === undefined && !x
    if (!names.every(isName) || inside || !whole) throw new Error(`a listing with a wrong ${path}`)
  }
  if (!writeListing(entries).equals(bytes)) throw new Error('a listing in another form')
  return entries
}

export function writeListing (entries) {
  const sorted = new Map(entries.map(e => [e.path, e]).sort(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b))))
  return Buffer.from(Array.from(sorted.values(), ({ path, kind, id, size, x }) => JSON.stringify({ path, kind, id, size, x }) + '\n').join(''))
}
