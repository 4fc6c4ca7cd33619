// Both sides of /p2pshare/code/1, which proves the knowledge of a code's words without
// revealing them, with CPace.
import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { ristretto255, ristretto255_hasher as toPoint } from '@noble/curves/ed25519.js'
import { optional, readJSON, sha256, text } from './formats.js'
import { offer } from './offers.js'

export const codeProtocol = '/p2pshare/code/1'
const lineMax = 512
const offerLineMax = 96 * 1024
const triesMax = 3

export const isCode = text => /^\d{4}(-[a-z]+){3}$/.test(text)
const numberOf = code => code.slice(0, 4)

/** Returns the key of a code's number, in hexadecimal. */
export const codeKey = code => '1220' + sha256(`p2pshare/code/1\0${numberOf(code)}`).toString('hex')

const sha512 = (...parts) => createHash('sha512').update(Buffer.concat(parts)).digest()

/** Encodes a text or bytes with their length as a varint in front. */
function lv (value) {
  const bytes = Buffer.from(value)
  const length = []
  let n = bytes.length
  for (; n > 127; n >>= 7) length.push(n & 127 | 128)
  return Buffer.concat([Buffer.of(...length, n), bytes])
}

/** Returns a random scalar of ristretto255, as 32 bytes in little-endian order. */
function newSecret () {
  const secret = randomBytes(32)
  secret[31] &= 0x0f
  return secret
}

/** One side of the exchange, with its secret and its share. */
export class Exchange {
  #secret

  constructor (code, receiver, sender, sid, secret = newSecret()) {
    const head = Buffer.concat([lv('CPaceRistretto255'), lv(code.slice(5))])
    const zeros = Buffer.alloc(Math.max(0, 127 - head.length))
    const channel = [codeProtocol, numberOf(code), receiver, sender].join('\n')
    this.sid = sid
    this.#secret = BigInt('0x' + Buffer.from(secret).reverse().toString('hex'))
    this.share = this.#times(toPoint.deriveToCurve(sha512(head, lv(zeros), lv(channel), lv(sid))))
  }

  #times (point) { return Buffer.from(point.multiply(this.#secret).toBytes()) }

  /** Returns the session key. other is the share of the other side; ya and yb are those of the receiver and the sender. */
  key (other, ya, yb) {
    const point = ristretto255.Point.fromBytes(other)
    if (point.is0()) throw new Error('a share that is the neutral element')
    return sha512(lv('CPaceRistretto255_ISK'), lv(this.sid), lv(this.#times(point)), lv(ya), lv('receiver'), lv(yb), lv('sender'))
  }

  /** Returns the confirmations of the receiver and the sender. */
  confirmations (other, ya, yb) {
    const key = sha512(Buffer.from('CPaceMac'), this.sid, this.key(other, ya, yb))
    const mac = (share, side) => createHmac('sha512', key).update(Buffer.concat([lv(share), lv(side)])).digest()
    return [mac(ya, 'receiver'), mac(yb, 'sender')]
  }
}

const write = (stream, value) => stream.send(Buffer.from(JSON.stringify(value) + '\n'))
const tell = (stream, key, bytes) => write(stream, { [key]: bytes.toString('base64') })

/** Reads the next line, which must have this number of bytes under key. */
async function next (reader, key, length) {
  const line = await reader.line(lineMax)
  const value = line && readJSON(line, { [key]: optional(text()), error: optional(text()), number: optional(text()) })
  if (value?.error) throw new Error(`the sender says: ${value.error}`)
  const bytes = Buffer.from(value?.[key] ?? '', 'base64')
  if (bytes.length !== length) throw new Error(`no ${key}`)
  return Object.assign(bytes, { number: value.number })
}

/** Proves to a sender that this peer, the receiver, knows the words. Returns the sender's offer. */
export async function askCode (stream, reader, code, receiver, sender) {
  const nonce = randomBytes(16)
  write(stream, { number: numberOf(code), nonce: nonce.toString('base64') })
  const x = new Exchange(code, receiver, sender, Buffer.concat([nonce, await next(reader, 'nonce', 16)]))
  tell(stream, 'share', x.share)
  const theirs = await next(reader, 'share', 32)
  const [ours, expected] = x.confirmations(theirs, x.share, theirs)
  tell(stream, 'confirm', ours)
  if (!timingSafeEqual(await next(reader, 'confirm', 64), expected)) throw new Error('the sender does not know the words')
  return readJSON(await reader.line(offerLineMax), { offer }).offer
}

/** Sends an offer to a receiver who knows the words. given is {code, sender, offer, wrong}. */
export async function serveCode (stream, reader, given, receiver) {
  const nonce = await next(reader, 'nonce', 16)
  if (nonce.number !== numberOf(given.code)) return write(stream, { error: 'none' })
  if (given.wrong >= triesMax) return write(stream, { error: 'tries' })
  const own = randomBytes(16)
  tell(stream, 'nonce', own)
  const x = new Exchange(given.code, receiver, given.sender, Buffer.concat([nonce, own]))
  const theirs = await next(reader, 'share', 32)
  given.wrong++ // counts as a wrong attempt until the receiver has proved the words
  tell(stream, 'share', x.share)
  const [expected, ours] = x.confirmations(theirs, theirs, x.share)
  if (!timingSafeEqual(await next(reader, 'confirm', 64), expected)) {
    return write(stream, { error: 'wrong', left: triesMax - given.wrong })
  }
  given.wrong--
  tell(stream, 'confirm', ours)
  write(stream, { offer: given.offer })
}
